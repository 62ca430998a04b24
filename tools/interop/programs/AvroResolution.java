import java.io.*;
import java.util.HexFormat;
import org.apache.avro.*;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;
import org.apache.avro.util.RandomData;

/**
 * Reads lines with a reader's and a writer's schema, separated by a tab. Prints a line of random values for each, as
 * WRITTEN:READ. WRITTEN are the writer's bytes. READ is the value that the reader gets, in the reader's encoding, or "-".
 */
public class AvroResolution {
  public static void main(String[] args) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in, "UTF-8"));
    long seed = 0;
    for (String line; (line = input.readLine()) != null; ) {
      String[] parts = line.split("\t");
      Schema reader = new Schema.Parser().parse(parts[0]);
      Schema writer = new Schema.Parser().parse(parts[1]);
      var results = new StringBuilder();
      for (Object value : new RandomData(writer, 5, seed++)) {
        byte[] written = bytesOf(writer, value);
        results.append(HexFormat.of().formatHex(written)).append(':').append(read(reader, writer, written)).append(' ');
      }
      System.out.println(results.toString().trim());
    }
  }

  static String read(Schema reader, Schema writer, byte[] written) throws IOException {
    // The fast reader refuses some schemas as a whole.
    GenericData data = new GenericData().setFastReaderEnabled(false);
    Object value;
    try {
      value = new GenericDatumReader<Object>(writer, reader, data).read(null, DecoderFactory.get().binaryDecoder(written, null));
    } catch (AvroTypeException refusal) {
      return "-";
    }
    return HexFormat.of().formatHex(bytesOf(reader, value));
  }

  static byte[] bytesOf(Schema schema, Object value) throws IOException {
    var bytes = new ByteArrayOutputStream();
    new GenericDatumWriter<>(schema).write(value, EncoderFactory.get().directBinaryEncoder(bytes, null));
    return bytes.toByteArray();
  }
}
