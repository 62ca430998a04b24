import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;

/** The workloads of streams-load.ts with Kafka Streams. Arguments: bootstrap servers, workload, state folder. */
public class StreamsLoad {
  static final long WARM_UP_NS = 4_000_000_000L, MEASURED_NS = 4_000_000_000L;
  static long seen, seenWarm, startedNs, warmNs;

  public static void main(String[] args) throws Exception {
    String workload = args[1];
    boolean isRestore = workload.startsWith("restore-"), isBuild = workload.startsWith("build-");
    boolean isLines = workload.startsWith("lines-");
    CountDownLatch built = new CountDownLatch(1);
    StreamsBuilder b = new StreamsBuilder();
    if (isRestore) b.<String, String>stream("empty").toTable(Materialized.as("state"));
    else if (isBuild) {
      long rows = Long.parseLong(workload.split("-")[1]);
      b.<String, String>stream("rows-" + rows).peek((k, v) -> { if (++seen == rows) built.countDown(); })
          .groupByKey().reduce((old, row) -> row, Materialized.as("state"));
    } else if (isLines) {
      long lines = Long.parseLong(workload.split("-")[1]);
      ObjectMapper json = new ObjectMapper();
      // The grace period covers the whole day, because the hosts' files follow each other.
      b.<String, String>stream("access-logs").selectKey((k, line) -> serviceOf(json, line)).repartition()
          .peek((k, v) -> { if (++seen == lines) built.countDown(); })
          .groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofHours(1), Duration.ofDays(2))).count(Materialized.as("counts"))
          .toStream((k, v) -> k.key()).mapValues(n -> n.toString()).to("out");
    } else describe(workload, b, b.<String, String>stream("left").peek((k, v) -> take()));
    Properties p = new Properties();
    p.put("application.id", isRestore ? workload : "apache-" + workload);
    p.put("bootstrap.servers", args[0]);
    p.put("state.dir", args[2]);
    p.put("auto.offset.reset", "earliest");
    p.put("default.key.serde", Serdes.StringSerde.class);
    p.put("default.value.serde", Serdes.StringSerde.class);
    if (workload.equals("exact") || isLines) p.put("processing.guarantee", "exactly_once_v2");
    // The next run belongs to the same group and must not wait for this one.
    p.put("internal.leave.group.on.close", true);
    KafkaStreams streams = new KafkaStreams(b.build(p), p);
    CountDownLatch running = new CountDownLatch(1);
    streams.setStateListener((now, before) -> { if (now == KafkaStreams.State.RUNNING) running.countDown(); });
    long beganNs = cpuNs();
    streams.start();
    if (isBuild) {
      built.await();
      streams.close();
      System.out.println((cpuNs() - beganNs) / 1e9 + " " + procValue("io", "write_bytes:") + " " + procValue("status", "VmHWM:") * 1024);
      System.exit(0);
    }
    if (isLines) {
      built.await();
      streams.close();
      System.out.println((cpuNs() - beganNs) / 1e9 + " " + procValue("status", "VmHWM:") * 1024);
      System.exit(0);
    }
    if (!isRestore) Thread.currentThread().join();
    running.await();
    System.out.println((cpuNs() - beganNs) / 1e9);
    streams.close(Duration.ofSeconds(20));
    System.exit(0);
  }

  static void describe(String workload, StreamsBuilder b, KStream<String, String> left) {
    switch (workload) {
      case "map": left.filter((k, v) -> !v.isEmpty()).mapValues(v -> v.toUpperCase()).to("out"); break;
      case "count": left.groupByKey().count(Materialized.as("counts")).toStream().mapValues(n -> n.toString()).to("out"); break;
      case "window": case "exact": left.groupByKey().windowedBy(TimeWindows.ofSizeWithNoGrace(Duration.ofMinutes(1))).count(Materialized.as("counts"))
          .toStream((k, v) -> k.key()).mapValues(n -> n.toString()).to("out"); break;
      case "join": left.join(b.stream("right"), (x, y) -> x + y, JoinWindows.ofTimeDifferenceWithNoGrace(Duration.ofSeconds(1))).to("out"); break;
    }
  }

  static String serviceOf(ObjectMapper json, String line) {
    try {
      return json.readTree(line).get("service").asText();
    } catch (java.io.IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }

  /** CPU time, because others may use the core, too. */
  static long cpuNs() {
    return ((com.sun.management.OperatingSystemMXBean) java.lang.management.ManagementFactory.getOperatingSystemMXBean()).getProcessCpuTime();
  }

  static long procValue(String file, String name) throws Exception {
    for (String line : Files.readAllLines(Path.of("/proc/self", file)))
      if (line.startsWith(name)) return Long.parseLong(line.replaceAll("\\D", ""));
    throw new IllegalStateException("no " + name + " in /proc/self/" + file);
  }

  static void take() {
    if ((++seen & 1023) != 0) return;
    long now = cpuNs();
    if (startedNs == 0) startedNs = now;
    if (warmNs == 0 && now - startedNs > WARM_UP_NS) {
      warmNs = now;
      seenWarm = seen;
    }
    if (warmNs == 0 || now - warmNs < MEASURED_NS) return;
    System.out.println(Math.round((seen - seenWarm) / ((now - warmNs) / 1e9)));
    Runtime.getRuntime().halt(0);
  }
}
