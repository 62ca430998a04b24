import com.google.protobuf.*;
import com.google.protobuf.Descriptors.*;
import com.google.protobuf.util.JsonFormat;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.*;

/**
 * Reads a file's descriptor in hexadecimal, and then lines with Confluent's message indexes and a message in JSON,
 * separated by a tab. Prints the message's name, its bytes, and its JSON.
 */
public class ProtobufValues {
  public static void main(String[] args) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    var output = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    var set = DescriptorProtos.FileDescriptorSet.parseFrom(HexFormat.of().parseHex(input.readLine()));
    var file = FileDescriptor.buildFrom(set.getFile(set.getFileCount() - 1), new FileDescriptor[0]);
    var printer = JsonFormat.printer().alwaysPrintFieldsWithNoPresence().omittingInsignificantWhitespace();
    for (String line; (line = input.readLine()) != null; ) {
      String[] parts = line.split("\t");
      Descriptor type = typeAt(file, CodedInputStream.newInstance(HexFormat.of().parseHex(parts[0])));
      var message = DynamicMessage.newBuilder(type);
      JsonFormat.parser().merge(parts[1], message);
      String bytes = HexFormat.of().formatHex(message.build().toByteArray());
      output.println(type.getFullName() + "\t" + bytes + "\t" + printer.print(message));
    }
  }

  static Descriptor typeAt(FileDescriptor file, CodedInputStream indexes) throws IOException {
    int count = indexes.readSInt32();
    Descriptor type = file.getMessageTypes().get(count == 0 ? 0 : indexes.readSInt32());
    for (int i = 1; i < count; i++) type = type.getNestedTypes().get(indexes.readSInt32());
    return type;
  }
}
