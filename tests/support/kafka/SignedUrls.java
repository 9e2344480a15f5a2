import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URI;
import java.net.URLDecoder;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.*;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import javax.security.auth.callback.Callback;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.*;

/**
 * Stands in for IAM in a broker of eu-central-1. The key ID has the secret ID-s3cret, and the session ID+s3cret/= unless it is "lasting".
 * It also takes the token "opaque", and refuses any extension but logicalCluster=lkc-1.
 */
public class SignedUrls implements AuthenticateCallbackHandler {
    record Token(String value, Set<String> scope, long lifetimeMs, String principalName, Long startTimeMs) implements OAuthBearerToken {}

    public void configure(Map<String, ?> settings, String mechanism, List<AppConfigurationEntry> entries) {}

    public void close() {}

    public void handle(Callback[] callbacks) {
        for (Callback callback : callbacks) {
            if (callback instanceof OAuthBearerExtensionsValidatorCallback asked) {
                asked.inputExtensions().map().forEach((name, value) -> {
                    if (!(name + "=" + value).equals("logicalCluster=lkc-1")) asked.error(name, "unknown");
                });
            } else if (callback instanceof OAuthBearerValidatorCallback asked) {
                if (asked.tokenValue().equals("opaque") || isSigned(asked.tokenValue())) {
                    asked.token(new Token(asked.tokenValue(), Set.of(), System.currentTimeMillis() + 900_000, "sink", null));
                } else {
                    asked.error("access_denied", null, null);
                }
            }
        }
    }

    static boolean isSigned(String token) {
        URI url = URI.create(new String(Base64.getUrlDecoder().decode(token), UTF_8));
        Map<String, String> query = new HashMap<>();
        SortedSet<String> signed = new TreeSet<>();
        for (String pair : url.getRawQuery().split("&")) {
            query.put(pair.split("=")[0], URLDecoder.decode(pair.split("=")[1], UTF_8));
            if (!pair.startsWith("X-Amz-Signature=") && !pair.startsWith("User-Agent=")) signed.add(pair);
        }
        String id = query.get("X-Amz-Credential").split("/")[0];
        return "kafka-cluster:Connect".equals(query.get("Action"))
                && query.containsKey("User-Agent")
                && Objects.equals(query.get("X-Amz-Security-Token"), id.equals("lasting") ? null : id + "+s3cret/=")
                && signature(String.join("&", signed), query.get("X-Amz-Date"), id + "-s3cret").equals(query.get("X-Amz-Signature"));
    }

    static String signature(String query, String time, String secret) {
        try {
            String scope = time.substring(0, 8) + "/eu-central-1/kafka-cluster/aws4_request";
            String request = String.join("\n", "GET", "/", query, "host:kafka.eu-central-1.amazonaws.com", "", "host", hash(""));
            byte[] key = ("AWS4" + secret).getBytes(UTF_8);
            for (String part : scope.split("/")) key = hmac(key, part);
            return HexFormat.of().formatHex(hmac(key, String.join("\n", "AWS4-HMAC-SHA256", time, scope, hash(request))));
        } catch (GeneralSecurityException error) {
            throw new IllegalStateException(error);
        }
    }

    static String hash(String text) throws GeneralSecurityException {
        return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(text.getBytes(UTF_8)));
    }

    static byte[] hmac(byte[] key, String text) throws GeneralSecurityException {
        Mac mac = Mac.getInstance("HmacSHA256");
        mac.init(new SecretKeySpec(key, "HmacSHA256"));
        return mac.doFinal(text.getBytes(UTF_8));
    }
}
