/** What works today, but would fail later: a stored certificate that expires, and features that this cluster lacks. */
import type { SocketClient } from "../../../client/client.ts";
import { isoTime } from "../../../common/json/iso-time.ts";
import { lowerFeatures, missingLevels, readFeatureLevels } from "../../cluster-state/features.ts";
import type { Mirror } from "./mirror.ts";

const CERTIFICATE_WARNING_MS = 30 * 24 * 3_600_000;

/** Needs no connection, so the warning stays when the certificate has expired. */
export async function checkCertificates(mirror: Mirror, source: SocketClient): Promise<void> {
  const { context, name } = mirror;
  const { tls } = source.transport.security;
  const expiry = tls && (await import("../../../common/security/tls/store-watch.ts")).expiryOf(tls);
  const endMs = Math.min(expiry?.keyStoreMs ?? Infinity, expiry?.trustStoreMs ?? Infinity);
  mirror.certificateEndMs = Number.isFinite(endMs) ? endMs : null;
  if (endMs - context.ports.clock.nowMs() > CERTIFICATE_WARNING_MS) return void mirror.warnings.delete("certificates");
  const warning =
    `The ${endMs === expiry?.keyStoreMs ? "client certificate" : "CA"} for the source is valid until ` +
    `${isoTime(endMs)}. Unless a config provider supplies it, the mirror has a copy that does not ` +
    `follow its file. After renewing it, run odradek mirror alter ${name} --source-config FILE.`;
  if (mirror.warnings.get("certificates")?.[0] !== warning) context.ports.logger.warn(`Mirror ${name}: ${warning}`);
  mirror.warnings.set("certificates", [warning]);
}

export async function checkFeatures(mirror: Mirror, source: SocketClient): Promise<void> {
  const levels = await Promise.all([readFeatureLevels(mirror.context.client), readFeatureLevels(source)]).catch(
    () => null,
  );
  if (levels === null) return; // the last result stays, and the round reports a source that does not respond
  const [own, original] = levels;
  const lower = lowerFeatures(own, original);
  mirror.lowerFeatures = missingLevels(own, original);
  mirror.warnings.set(
    "features",
    lower.map((text) => `Applications may behave differently here: ${text}.`),
  );
}
