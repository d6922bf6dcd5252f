/*
 * Reads responses with Apache Kafka's classes. Each argument is API_KEY:VERSION:HEX. For each, it prints the tags that
 * Apache Kafka has skipped, the number of unread bytes, and the response without those tags in hex.
 */
import java.nio.ByteBuffer;
import java.util.HexFormat;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.MessageUtil;
import org.apache.kafka.common.utils.Utils;

public class UnknownTags {
    public static void main(String[] args) {
        for (String argument : args) {
            String[] parts = argument.split(":");
            var response = ApiMessageType.fromApiKey(Short.parseShort(parts[0])).newResponse();
            short version = Short.parseShort(parts[1]);
            var bytes = ByteBuffer.wrap(HexFormat.of().parseHex(parts[2]));
            response.read(new ByteBufferAccessor(bytes), version);
            var tags = response.unknownTaggedFields().stream().map(field -> field.tag()).toList();
            response.unknownTaggedFields().clear();
            byte[] plain = Utils.toArray(MessageUtil.toByteBufferAccessor(response, version).buffer());
            System.out.println(tags + " " + bytes.remaining() + " " + HexFormat.of().formatHex(plain));
        }
    }
}
