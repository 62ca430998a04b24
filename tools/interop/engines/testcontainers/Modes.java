import java.util.function.Function;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.KafkaContainer;
import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.utility.DockerImageName;

/** Starts the image in each mode of Testcontainers for Java, and sends the name of the mode through the broker. */
public class Modes {
  public static void main(String[] args) throws Exception {
    var image = DockerImageName.parse("vivarium:7.6.0");
    var confluent = image.asCompatibleSubstituteFor("confluentinc/cp-kafka");
    var apache = image.asCompatibleSubstituteFor("apache/kafka");
    roundTrip("zookeeper", new KafkaContainer(confluent), kafka -> kafka.getBootstrapServers());
    roundTrip("kraft", new KafkaContainer(confluent).withKraft(), kafka -> kafka.getBootstrapServers());
    roundTrip("confluent", new ConfluentKafkaContainer(confluent), kafka -> kafka.getBootstrapServers());
    roundTrip("apache", new org.testcontainers.kafka.KafkaContainer(apache), kafka -> kafka.getBootstrapServers());
  }

  static <T extends GenericContainer<T>> void roundTrip(String mode, T container, Function<T, String> address) throws Exception {
    try (container) {
      container.withStartupTimeout(java.time.Duration.ofMinutes(5)).start();
      var client = new ProcessBuilder("sh", "round-trip.sh", address.apply(container), mode).inheritIO().start();
      if (client.waitFor() != 0) throw new IllegalStateException(container.getLogs());
    }
  }
}
