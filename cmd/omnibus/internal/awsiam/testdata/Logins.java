// Logins prints java-logins.jsonl: logins that Amazon's Java libraries make. The class path needs
// software.amazon.msk:aws-msk-iam-auth:2.4.0 and software.amazon.awssdk:rds, with their dependencies.
//
//   java -cp 'lib/*' Logins.java > java-logins.jsonl
import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import software.amazon.awssdk.auth.credentials.*;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.rds.RdsUtilities;
import software.amazon.msk.auth.iam.internals.*;

public class Logins {
    public static void main(String[] args) throws Exception {
        var json = new ObjectMapper();
        var secret = "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY";
        for (var token : List.of("", "a/session+token= *~")) {
            AwsCredentials key = token.isEmpty() ? AwsBasicCredentials.create("AKIDEXAMPLE", secret)
                : AwsSessionCredentials.create("AKIDEXAMPLE", secret, token);

            for (var host : List.of("b-1.shop.abc123.c2.kafka.eu-west-1.amazonaws.com", "boot-abc.c1.kafka-serverless.us-gov-west-1.amazonaws.com",
                    "b-2.shop.abc123.c2.kafka.cn-north-1.amazonaws.com.cn")) {
                var payload = new AWS4SignedPayloadGenerator().signedPayload(AuthenticationRequestParams.create(host, key, "java"));
                System.out.println(json.writeValueAsString(new TreeMap<>(Map.of("Secret", secret, "Token", token, "MSK", json.readTree(payload)))));
            }

            var rds = RdsUtilities.builder().credentialsProvider(StaticCredentialsProvider.create(key)).region(Region.US_EAST_2).build()
                .generateAuthenticationToken(r -> r.hostname("shop.cluster-abc123.us-east-2.rds.amazonaws.com").port(5432).username("re lay@x"));
            System.out.println(json.writeValueAsString(new TreeMap<>(Map.of("Secret", secret, "Token", token, "RDS", rds))));
        }
    }
}
