import java.io.*;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import org.apache.avro.*;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;

/**
 * Reads lines with a schema of one field and a record in Avro's JSON, separated by a tab. Prints the record's bytes,
 * the bytes of a record with the field's default, and the field as a decimal if it is one.
 */
public class AvroValues {
  public static void main(String[] args) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = input.readLine()) != null; ) {
      String[] parts = line.split("\t");
      Schema schema = new Schema.Parser().parse(parts[0]);
      GenericRecord record =
          new GenericDatumReader<GenericRecord>(schema).read(null, DecoderFactory.get().jsonDecoder(schema, parts[1]));
      String defaults = hexOf(new GenericRecordBuilder(schema).build());
      System.out.println(hexOf(record) + " " + defaults + " " + decimalOf(schema.getFields().get(0).schema(), record.get(0)));
    }
  }

  static String hexOf(GenericRecord record) throws IOException {
    var bytes = new ByteArrayOutputStream();
    new GenericDatumWriter<>(record.getSchema()).write(record, EncoderFactory.get().directBinaryEncoder(bytes, null));
    return HexFormat.of().formatHex(bytes.toByteArray());
  }

  static String decimalOf(Schema schema, Object value) {
    LogicalType type = schema.getLogicalType();
    if (type instanceof LogicalTypes.BigDecimal)
      return new Conversions.BigDecimalConversion().fromBytes((ByteBuffer) value, schema, type).toPlainString();
    if (!(type instanceof LogicalTypes.Decimal)) return "-";
    var conversion = new Conversions.DecimalConversion();
    BigDecimal decimal = value instanceof GenericFixed fixed
        ? conversion.fromFixed(fixed, schema, type)
        : conversion.fromBytes((ByteBuffer) value, schema, type);
    return decimal.toPlainString();
  }
}
