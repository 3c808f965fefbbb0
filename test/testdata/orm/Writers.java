import jakarta.json.Json;
import jakarta.persistence.*;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.ThreadLocalRandom;

/** Runs an example of docs/orms.md in threads, until standard input ends. Arguments: the database's URL, threads, orders. */
public class Writers {
    static volatile boolean stop;

    public static void main(String[] args) throws Exception {
        int writers = Integer.parseInt(args[1]);
        int orders = Integer.parseInt(args[2]);
        Thread.currentThread().setContextClassLoader(Writers.class.getClassLoader()); // that of a source file has the entities
        EntityManagerFactory factory = new PersistenceConfiguration("shop")
            .managedClass(Order.class)
            .managedClass(Event.class)
            .property(PersistenceConfiguration.JDBC_URL, args[0])
            .createEntityManagerFactory();
        Thread.setDefaultUncaughtExceptionHandler((thread, failure) -> {
            failure.printStackTrace();
            System.exit(1);
        });

        for (int writer = 0; writer < writers; writer++) {
            String name = Integer.toString(writer);
            new Thread(() -> write(factory, name, orders)).start();
        }
        System.in.readAllBytes();
        stop = true;
    }

    static void write(EntityManagerFactory factory, String writer, int orders) {
        for (int n = 0; !stop; n++) {
            long orderId = ThreadLocalRandom.current().nextInt(orders);
            String state = writer + " " + n + " \"C:\\new\" Zoë";
            factory.runInTransaction(entities -> Orders.setState(entities, orderId, state));
        }
    }
}

@Entity
@Table(name = "orders")
class Order {
    @Id Long id;
    String state;
}

// EXAMPLE
