import java.util.Arrays;

// Console is Kafka's own console producer, so that a test can give it its input. Arguments such as -Dname=value set system properties.
public class Console {
    public static void main(String[] args) throws Exception {
        Arrays.stream(args).filter(arg -> arg.startsWith("-D")).map(arg -> arg.substring(2).split("=", 2)).forEach(p -> System.setProperty(p[0], p[1]));
        org.apache.kafka.tools.ConsoleProducer.main(Arrays.stream(args).filter(arg -> !arg.startsWith("-D")).toArray(String[]::new));
    }
}
