import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

/**
 * Goes through what share groups promise, and prints what happens, so that two clusters can be compared. Each record is printed as
 * "value×deliveries".
 *
 *     ShareScenarios.java bootstrap
 */
public class ShareScenarios {
  static String bootstrap;
  static Admin admin;

  public static void main(String[] args) throws Exception {
    bootstrap = args[0];
    admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
    List<Callable<Void>> scenarios = List.of(ShareScenarios::implicit, ShareScenarios::explicit, ShareScenarios::givenUp,
        ShareScenarios::exactly, ShareScenarios::renewed, ShareScenarios::closed, ShareScenarios::committedOnly,
        ShareScenarios::latest, ShareScenarios::moved, ShareScenarios::deadLetters);
    ExecutorService threads = Executors.newFixedThreadPool(scenarios.size());
    List<Future<String>> outputs = new ArrayList<>();
    for (var scenario : scenarios)
      outputs.add(threads.submit(() -> {
        scenario.call();
        return output.get().toString();
      }));
    for (var output : outputs) System.out.print(output.get());
    threads.shutdown();
    var groups = admin.listGroups(ListGroupsOptions.forShareGroups()).all().get();
    System.out.println("left: " + groups.stream().map(GroupListing::groupId).sorted().toList());
    admin.close();
  }

  /** The lines of one scenario. */
  static final ThreadLocal<StringBuilder> output = ThreadLocal.withInitial(StringBuilder::new);

  static void say(String line) {
    output.get().append(line).append('\n');
  }

  /** What was polled before counts as handled. */
  static Void implicit() throws Exception {
    group("implicit", Map.of("share.auto.offset.reset", "earliest"));
    send("implicit", "a", "b", "c");
    try (var worker = worker("implicit", Map.of())) {
      print("implicit", poll(worker, 3));
      print("implicit commit", worker.commitSync().values());
    }
    send("implicit", "d");
    try (var worker = worker("implicit", Map.of())) {
      print("implicit again", poll(worker, 1));
    }
    return null;
  }

  static Void explicit() throws Exception {
    group("explicit", Map.of("share.auto.offset.reset", "earliest"));
    send("explicit", "accept", "release", "reject", "accept too");
    try (var worker = worker("explicit", Map.of("share.acknowledgement.mode", "explicit"))) {
      List<ConsumerRecord<String, String>> jobs = poll(worker, 4);
      print("explicit", jobs);
      for (var job : jobs)
        worker.acknowledge(job, AcknowledgeType.valueOf(job.value().split(" ")[0].toUpperCase()));
      print("explicit commit", worker.commitSync().values());
      jobs = poll(worker, 1);
      print("explicit again", jobs);
      worker.acknowledge(jobs.get(0));
      try {
        worker.acknowledge(jobs.get(0));
        worker.acknowledge("explicit", 0, 0, AcknowledgeType.ACCEPT);
      } catch (IllegalStateException refused) {
        say("explicit twice: " + refused.getMessage());
      }
    }
    return null;
  }

  static Void givenUp() throws Exception {
    group("givenUp", Map.of("share.auto.offset.reset", "earliest", "share.delivery.count.limit", "5"));
    send("givenUp", "bad");
    try (var worker = worker("givenUp", Map.of("share.acknowledgement.mode", "explicit"))) {
      for (int attempt = 0; attempt < 5; attempt++) {
        var jobs = poll(worker, 1);
        print("given up", jobs);
        worker.acknowledge(jobs.get(0), AcknowledgeType.RELEASE);
        worker.commitSync();
      }
      send("givenUp", "good");
      print("given up at last", poll(worker, 1));
    }
    return null;
  }

  static Void exactly() throws Exception {
    group("exactly", Map.of("share.auto.offset.reset", "earliest"));
    send("exactly", "a", "b", "c", "d", "e");
    var settings = Map.<String, Object>of("share.acquire.mode", "record_limit", "max.poll.records", 2);
    try (var one = worker("exactly", settings); var other = worker("exactly", settings)) {
      print("exactly", poll(one, 2));
      // Either worker may fetch next. The other one gets records only if the first has not locked the whole batch.
      List<ConsumerRecord<String, String>> rest = new ArrayList<>();
      long endMs = System.currentTimeMillis() + 20_000;
      while (rest.isEmpty() && System.currentTimeMillis() < endMs) other.poll(Duration.ofMillis(500)).forEach(rest::add);
      say("exactly, the other has one or two: " + (rest.size() == 1 || rest.size() == 2));
      while (rest.size() < 3 && System.currentTimeMillis() < endMs)
        for (var worker : List.of(one, other)) worker.poll(Duration.ofMillis(100)).forEach(rest::add);
      rest.sort(Comparator.comparing(ConsumerRecord::value));
      print("exactly, rest", rest);
    }
    return null;
  }

  static Void renewed() throws Exception {
    group("renewed", Map.of("share.auto.offset.reset", "earliest"));
    send("renewed", "long");
    try (var worker = worker("renewed", Map.of("share.acknowledgement.mode", "explicit"))) {
      var job = poll(worker, 1).get(0);
      worker.acknowledge(job, AcknowledgeType.RENEW);
      print("renewed", worker.commitSync().values());
      say("renewed: lock " + worker.acquisitionLockTimeoutMs().orElse(-1));
      for (int at = 0; at < 50; at++) {
        for (var again : worker.poll(Duration.ofMillis(100))) {
          say("renewed: " + again.value());
          worker.acknowledge(again);
          at = 50;
        }
      }
      print("renewed commit", worker.commitSync().values());
    }
    return null;
  }

  /** A worker that closes gives its records back. */
  static Void closed() throws Exception {
    group("closed", Map.of("share.auto.offset.reset", "earliest"));
    send("closed", "a", "b");
    var settings = Map.<String, Object>of("share.acknowledgement.mode", "explicit");
    try (var worker = worker("closed", settings)) {
      var jobs = poll(worker, 2);
      worker.acknowledge(jobs.get(0));
      worker.acknowledge(jobs.get(1), AcknowledgeType.RELEASE);
    }
    try (var worker = worker("closed", settings)) {
      var jobs = poll(worker, 1);
      print("closed", jobs);
      worker.acknowledge(jobs.get(0));
    }
    return null;
  }

  static Void committedOnly() throws Exception {
    group("committed", Map.of("share.auto.offset.reset", "earliest", "share.isolation.level", "read_committed"));
    Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "transactional.id", "shares");
    try (var writer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      writer.initTransactions();
      for (String value : List.of("aborted", "committed", "aborted too", "committed too")) {
        writer.beginTransaction();
        writer.send(new ProducerRecord<>("committed", value)).get();
        if (value.startsWith("aborted")) writer.abortTransaction();
        else writer.commitTransaction();
      }
    }
    try (var worker = worker("committed", Map.of())) {
      print("committed only", poll(worker, 2));
    }
    return null;
  }

  static Void latest() throws Exception {
    admin.createTopics(List.of(new NewTopic("latest", 1, (short) 1))).all().get();
    send("latest", "old");
    try (var worker = worker("latest", Map.of())) {
      do worker.poll(Duration.ofMillis(100)); while (!hasPartitions("latest"));
      for (int at = 0; at < 30; at++) worker.poll(Duration.ofMillis(100));
      send("latest", "new");
      print("latest", poll(worker, 1));
    }
    return null;
  }

  /** Records that nobody can handle go to another topic (KIP-1191). */
  static Void deadLetters() throws Exception {
    var enabled = Map.of("errors.deadletterqueue.group.enable", "true");
    admin.createTopics(List.of(new NewTopic("dlq.letters", 2, (short) 1).configs(enabled))).all().get();
    group("letters", Map.of("share.auto.offset.reset", "earliest", "errors.deadletterqueue.topic.name", "dlq.letters",
        "errors.deadletterqueue.copy.record.enable", "true"));
    send("letters", "reject", "accept");
    try (var worker = worker("letters", Map.of("share.acknowledgement.mode", "explicit"))) {
      for (var job : poll(worker, 2)) worker.acknowledge(job, AcknowledgeType.valueOf(job.value().toUpperCase()));
      worker.commitSync();
      Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap);
      try (var reader = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
        var partition = new TopicPartition("dlq.letters", 0);
        reader.assign(List.of(partition));
        reader.seekToBeginning(List.of(partition));
        ConsumerRecords<String, String> letters = ConsumerRecords.empty();
        for (int at = 0; letters.isEmpty() && at < 50; at++) letters = reader.poll(Duration.ofMillis(200));
        for (var letter : letters) {
          say("dead letter: " + letter.value());
          for (var header : letter.headers()) say(header.key() + "=" + new String(header.value()));
        }
      }
    }
    return null;
  }

  static boolean hasPartitions(String group) throws Exception {
    try {
      var members = admin.describeShareGroups(List.of(group)).all().get().get(group).members();
      return members.stream().anyMatch(member -> !member.assignment().topicPartitions().isEmpty());
    } catch (ExecutionException absent) {
      // Nobody has joined yet.
      return false;
    }
  }

  /** An administrator looks at a group, moves and deletes it. */
  static Void moved() throws Exception {
    group("moved", Map.of("share.auto.offset.reset", "earliest"));
    send("moved", "a", "b", "c");
    TopicPartition partition = new TopicPartition("moved", 0);
    try (var worker = worker("moved", Map.of())) {
      print("moved", poll(worker, 3));
      worker.commitSync();
      var group = admin.describeShareGroups(List.of("moved")).all().get().get("moved");
      say("described: " + group.groupState() + " " + group.members().size() + " "
          + group.members().iterator().next().assignment().topicPartitions());
    }
    var group = admin.describeShareGroups(List.of("moved")).all().get().get("moved");
    say("described: " + group.groupState() + " " + group.members().size());
    print("lag", List.of(offsets("moved").get(partition).lag().orElse(-1L)));
    admin.alterShareGroupOffsets("moved", Map.of(partition, 1L)).all().get();
    say("moved to " + offsets("moved").get(partition).startOffset());
    try (var worker = worker("moved", Map.of())) {
      print("moved back", poll(worker, 2));
    }
    admin.deleteShareGroupOffsets("moved", Set.of("moved")).all().get();
    say("deleted: " + offsets("moved"));
    admin.deleteShareGroups(List.of("moved")).all().get();
    return null;
  }

  static Map<TopicPartition, SharePartitionOffsetInfo> offsets(String group) throws Exception {
    return admin.listShareGroupOffsets(Map.of(group, new ListShareGroupOffsetsSpec())).partitionsToOffsetInfo(group).get();
  }

  // ---- parts ----

  /** Creates a topic, and configures the group of the same name. */
  static void group(String name, Map<String, String> settings) throws Exception {
    admin.createTopics(List.of(new NewTopic(name, 1, (short) 1))).all().get();
    var changes = settings.entrySet().stream()
        .map(one -> new AlterConfigOp(new ConfigEntry(one.getKey(), one.getValue()), AlterConfigOp.OpType.SET)).toList();
    admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, name), changes)).all().get();
  }

  /** Writes records in one batch. */
  static void send(String topic, String... values) throws Exception {
    Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "linger.ms", 500);
    try (var writer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      writer.partitionsFor(topic);
      for (String value : values) writer.send(new ProducerRecord<>(topic, value));
      writer.flush();
    }
  }

  static KafkaShareConsumer<String, String> worker(String name, Map<String, Object> more) {
    Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", bootstrap, "group.id", name));
    settings.putAll(more);
    var worker = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    worker.subscribe(List.of(name));
    return worker;
  }

  /** Polls until there are records, which must be so many. */
  static List<ConsumerRecord<String, String>> poll(KafkaShareConsumer<String, String> worker, int count) {
    long endMs = System.currentTimeMillis() + 20_000;
    List<ConsumerRecord<String, String>> found = new ArrayList<>();
    while (found.isEmpty() && System.currentTimeMillis() < endMs)
      worker.poll(Duration.ofMillis(500)).forEach(found::add);
    if (found.size() != count) say("expected " + count + " records, but got " + found.size());
    return found;
  }

  static void print(String what, Collection<?> items) {
    say(what + ": " + items.stream()
        .map(item -> item instanceof ConsumerRecord<?, ?> job ? job.value() + "×" + job.deliveryCount().orElse((short) 0) : "" + item)
        .collect(Collectors.joining(", ")));
  }
}
