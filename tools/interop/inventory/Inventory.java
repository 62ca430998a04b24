import java.io.*;
import java.lang.reflect.Field;
import java.util.*;
import java.util.jar.*;
import javassist.bytecode.*;
import org.apache.zookeeper.cli.*;

/**
 * Prints the names of the settings that Apache's jars define or read, each after its kind and a tab. Kafka declares most keys in tables.
 * ZooKeeper has no such table, and system properties are in none, so those names come from the strings in the compiled classes.
 */
public class Inventory {
  static final Set<String> lines = new TreeSet<>();
  /** The keys that Kafka's socket server and channel builders look up under a listener's prefix. */
  static final String PER_LISTENER =
      "(ssl|sasl)\\.(?!mechanism\\.).*|principal.builder.class|connections.max.reauth.ms|max.connection(s|.creation.rate)|num.network.threads";

  public static void main(String[] ignored) throws Exception {
    add("broker", kafka.server.KafkaConfig.configDef().names());
    add("broker", kafka.server.DynamicConfig.Broker$.MODULE$.names());
    add("topic", org.apache.kafka.storage.internals.log.LogConfig.configNames());
    add("client", org.apache.kafka.clients.producer.ProducerConfig.configNames());
    add("client", org.apache.kafka.clients.consumer.ConsumerConfig.configNames());
    add("client", org.apache.kafka.clients.admin.AdminClientConfig.configNames());
    for (String name : kafka.server.KafkaConfig.configDef().names())
      if (name.matches(PER_LISTENER)) add("broker", List.of("listener.name.NAME." + name));
    addShellOptions();
    addTlsKeys(new org.apache.zookeeper.common.ClientX509Util());
    addTlsKeys(new org.apache.zookeeper.common.QuorumX509Util());
    for (String path : System.getProperty("java.class.path").split(File.pathSeparator)) {
      String name = new File(path).getName();
      if (!name.matches("(zookeeper|kafka).*\\.jar")) continue;
      try (JarFile jar = new JarFile(path)) {
        for (JarEntry entry : Collections.list(jar.entries())) {
          if (!entry.getName().endsWith(".class") || entry.getName().contains("/shaded/")) continue;
          ClassFile file = new ClassFile(new DataInputStream(new BufferedInputStream(jar.getInputStream(entry))));
          if (name.startsWith("zookeeper")) scanZooKeeper(file);
          else scanKafka(file);
        }
      }
    }
    lines.forEach(System.out::println);
  }

  static void scanZooKeeper(ClassFile file) throws BadBytecode {
    add("zookeeper", stringsOf(file, "(zookeeper|jute|znode)\\.[\\w.-]*\\w"));
    add("zookeeper", systemPropertiesOf(file));
    if (file.getName().endsWith(".ZooKeeperMain$MyCommandOptions"))
      for (String option : stringsOf(file, "-[a-z-]+")) add("option", List.of("zkCli " + option));
    if (!file.getName().endsWith(".QuorumPeerConfig")) return;
    add("zookeeper", argumentsOf(file.getMethod("parseProperties"), "java.lang.String.equals"));
  }

  static void scanKafka(ClassFile file) throws BadBytecode {
    add("kafka-property", systemPropertiesOf(file));
    // These classes read keys of server.properties that are in none of the broker's tables.
    String key = "[a-z]+(\\.[a-z]+)+";
    if (file.getName().endsWith(".AclAuthorizer$")) {
      List<String> names = stringsOf(file, key);
      names.addAll(org.apache.kafka.server.config.ZkConfigs.ZK_SSL_CONFIG_TO_SYSTEM_PROPERTY_MAP.keySet());
      for (String name : names) add("broker", List.of(name.startsWith("zookeeper.") ? "authorizer." + name : name));
    }
    if (file.getName().endsWith(".TopicBasedRemoteLogMetadataManagerConfig"))
      for (String name : stringsOf(file, "remote\\." + key)) add("broker", List.of("rlmm.config." + name));
    if (file.getName().matches(".*\\.provider\\.\\w+ConfigProvider"))
      for (String name : stringsOf(file, key)) add("broker", List.of("config.providers.NAME.param." + name));
    if (file.getName().endsWith(".AbstractConfig"))
      for (String kind : List.of("broker", "client")) add(kind, stringsOf(file, "config\\.[a-z]+"));
  }

  static void addShellOptions() throws IllegalAccessException {
    for (CommandFactory.Command kind : CommandFactory.Command.values()) {
      CliCommand command = CommandFactory.getInstance(kind);
      String name = "zkCli " + command.getCmdStr();
      add("option", List.of(name));
      for (Field field : command.getClass().getDeclaredFields()) {
        field.setAccessible(true);
        if (field.get(command) instanceof org.apache.commons.cli.Options options)
          for (var option : options.getOptions()) add("option", List.of(name + " -" + option.getOpt()));
      }
    }
  }

  /** ZooKeeper composes these keys from a prefix at run time. */
  static void addTlsKeys(Object util) throws IllegalAccessException {
    for (Class<?> type = util.getClass(); type != null; type = type.getSuperclass())
      for (Field field : type.getDeclaredFields()) {
        field.setAccessible(true);
        if (field.get(util) instanceof String text && text.startsWith("zookeeper.")) add("zookeeper", List.of(text));
      }
  }

  static List<String> stringsOf(ClassFile file, String pattern) {
    List<String> found = new ArrayList<>();
    ConstPool pool = file.getConstPool();
    for (int i = 1; i < pool.getSize(); i++)
      if (pool.getTag(i) == ConstPool.CONST_String && pool.getStringInfo(i).matches(pattern)) found.add(pool.getStringInfo(i));
    return found;
  }

  static List<String> systemPropertiesOf(ClassFile file) throws BadBytecode {
    List<String> found = new ArrayList<>();
    for (MethodInfo method : file.getMethods())
      found.addAll(argumentsOf(method, "java.lang.(System.getProperty|Boolean.getBoolean|Integer.getInteger|Long.getLong)"));
    return found;
  }

  /** The constant first arguments of the calls of `callee`. Such an argument is the first string loaded since the previous call. */
  static List<String> argumentsOf(MethodInfo method, String callee) throws BadBytecode {
    List<String> found = new ArrayList<>();
    if (method.getCodeAttribute() == null) return found;
    ConstPool pool = method.getConstPool();
    String first = null;
    for (CodeIterator code = method.getCodeAttribute().iterator(); code.hasNext(); ) {
      int at = code.next();
      int opcode = code.byteAt(at);
      if (opcode == Opcode.LDC || opcode == Opcode.LDC_W) {
        int index = opcode == Opcode.LDC ? code.byteAt(at + 1) : code.u16bitAt(at + 1);
        if (first == null && pool.getLdcValue(index) instanceof String text) first = text;
      } else if (opcode >= Opcode.INVOKEVIRTUAL && opcode <= Opcode.INVOKEINTERFACE) {
        int index = code.u16bitAt(at + 1);
        if (first != null && (pool.getMethodrefClassName(index) + "." + pool.getMethodrefName(index)).matches(callee)) found.add(first);
        first = null;
      }
    }
    return found;
  }

  static void add(String kind, Collection<String> names) {
    for (String name : names) lines.add(kind + "\t" + name);
  }
}
