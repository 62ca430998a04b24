import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.errors.RecordDeserializationException;
import org.apache.kafka.common.serialization.*;

/**
 * Reads the topic `numbers` with default settings until it has the wanted number of records, or gets no new one for a minute. A value that
 * is not an int32 cannot be deserialized. Prints how many different records it has got.
 *
 *     MalformedJob.java bootstrap count
 */
public class MalformedJob {
  public static void main(String[] args) {
    Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "group.id", "adders");
    Set<Integer> done = new HashSet<>();
    try (var worker = new KafkaShareConsumer<>(settings, new StringDeserializer(), new IntegerDeserializer())) {
      worker.subscribe(List.of("numbers"));
      long lastMs = System.currentTimeMillis();
      while (done.size() < Integer.parseInt(args[1]) && System.currentTimeMillis() - lastMs < 60_000)
        try {
          for (var job : worker.poll(Duration.ofMillis(500))) {
            if (done.add(job.value())) lastMs = System.currentTimeMillis();
          }
        } catch (RecordDeserializationException malformed) {
          // The consumer releases the record, and the next poll continues after it.
        }
      // Closing would release the records of the last poll.
      worker.commitSync();
    }
    System.out.println(done.size());
  }
}
