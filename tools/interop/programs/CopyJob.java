import java.io.IOException;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/**
 * Copies the topic "input" to "output" until standard input ends. Records and offsets are committed together in transactions. After
 * each, prints how many records have been committed so far. After an error it continues from the committed offsets.
 */
public class CopyJob {
  static volatile boolean isStopped = false;
  static long copied = 0;

  public static void main(String[] args) {
    Thread input = new Thread(() -> {
      try {
        System.in.read();
      } catch (IOException ended) {
        // The test is over.
      }
      isStopped = true;
    });
    input.setDaemon(true);
    input.start();
    while (!isStopped) copy(args[0]);
  }

  static void copy(String brokers) {
    Map<String, Object> common = Map.of("bootstrap.servers", brokers, "reconnect.backoff.max.ms", 500);
    Map<String, Object> reading = new HashMap<>(common);
    reading.putAll(Map.of("group.id", "copier", "isolation.level", "read_committed", "enable.auto.commit", false,
        "auto.offset.reset", "earliest", "session.timeout.ms", 6000, "max.poll.records", 500));
    // An Apache broker that is just receiving its first metadata may try to create the topic, and report INVALID_REPLICATION_FACTOR.
    // The consumer would then go without partitions until its next refresh, five minutes later.
    reading.put("allow.auto.create.topics", false);
    Map<String, Object> writing = new HashMap<>(common);
    writing.putAll(Map.of("transactional.id", "copier", "transaction.timeout.ms", 20000));
    var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer());
    var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer());
    try {
      producer.initTransactions();
      consumer.subscribe(List.of("input"));
      while (!isStopped) copyOnce(consumer, producer);
    } catch (RuntimeException error) {
      System.err.println(error);
    } finally {
      producer.close(Duration.ZERO);
      consumer.close(Duration.ofSeconds(1));
    }
  }

  static void copyOnce(KafkaConsumer<String, String> consumer, KafkaProducer<String, String> producer) {
    ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(200));
    if (records.isEmpty()) return;
    Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
    producer.beginTransaction();
    for (ConsumerRecord<String, String> record : records) {
      producer.send(new ProducerRecord<>("output", record.partition(), record.key(), record.value()));
      offsets.put(new TopicPartition("input", record.partition()), new OffsetAndMetadata(record.offset() + 1));
    }
    producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
    producer.commitTransaction();
    copied += records.count();
    System.out.println(copied);
  }
}
