import com.amazonaws.services.schemaregistry.serializers.GlueSchemaRegistryKafkaSerializer;
import com.amazonaws.services.schemaregistry.serializers.json.JsonDataWithSchema;
import java.io.IOException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Map;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.io.DecoderFactory;

/**
 * Registers a schema in Glue, and prints each record in hexadecimal, as Amazon's serializer writes it.
 *
 * <p>The arguments are the endpoint, the region, the format, the compression, the schema, and the records as
 * JSON.
 */
public class GlueRecords {
    public static void main(String[] arguments) throws IOException {
        String format = arguments[2];
        String compression = arguments[3];
        String schema = arguments[4];

        var serializer = new GlueSchemaRegistryKafkaSerializer();
        serializer.configure(
                Map.of(
                        "endpoint", arguments[0],
                        "region", arguments[1],
                        "dataFormat", format,
                        "compression", compression,
                        "schemaAutoRegistrationEnabled", true),
                false);

        for (String json : Arrays.copyOfRange(arguments, 5, arguments.length)) {
            Object record = format.equals("AVRO") ? avro(schema, json) : JsonDataWithSchema.builder(schema, json).build();
            byte[] bytes = serializer.serialize(format + "-" + compression, record);
            System.out.println("record " + HexFormat.of().formatHex(bytes));
        }
    }

    private static Object avro(String text, String json) throws IOException {
        Schema schema = new Schema.Parser().parse(text);
        return new GenericDatumReader<>(schema).read(null, DecoderFactory.get().jsonDecoder(schema, json));
    }
}
