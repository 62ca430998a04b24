import java.util.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.zookeeper.ZooKeeper;

/** Two producers, and a session at each ZooKeeper server. clients.ts describes the arguments and the output. */
public class Clients {
  public static void main(String[] args) throws Exception {
    var sessions = new ArrayList<ZooKeeper>();
    for (String server : args[2].split(","))
      sessions.add(new ZooKeeper(server, 18_000, event -> report("session-" + server, event.getState().name(), 0, 0, "-")));
    var producers = new HashMap<String, Producer<String, String>>();
    for (String acks : List.of("1", "all")) {
      Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "acks", acks);
      producers.put("java-acks-" + acks, new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer()));
    }
    for (int number = 0; System.in.available() == 0; number++) {
      for (String name : producers.keySet()) {
        long began = System.currentTimeMillis();
        int partition = number % 3;
        String value = name + "/" + args[1] + "/" + number;
        producers.get(name).send(new ProducerRecord<>("orders", partition, null, value),
            (metadata, error) -> report(name, error == null ? "ok" : "failed", began, partition, value));
      }
      Thread.sleep(50);
    }
    for (var producer : producers.values()) producer.close();
    System.exit(0);
  }

  static void report(String client, String result, long began, int partition, String value) {
    System.out.println(client + " " + result + " " + began + " " + System.currentTimeMillis() + " " + partition + " " + value);
  }
}
