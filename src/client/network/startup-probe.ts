/**
 * Asks a node that holds its connections what its startup waits for. The request is an ordinary ApiVersions with a
 * client id of its own, so a node that serves, of any release, responds as usual and logs nothing.
 */
import type { Address, Clock, Net, TlsClient } from "../../../base/ports.ts";
import { requestFrame } from "../../../protocol/frame.ts";
import { ApiVersions } from "../../../protocol/generated/api-versions.ts";
import { ownVersionsRequest } from "../../../protocol/versions-request.ts";

/** No Kafka response begins with this text, because its size would be above a gigabyte. */
const MARK = "starting ";
const RESPONSE_CHARS_MAX = 4096;

export interface StartupState {
  readonly code: "waiting-for-quorum" | "node-starting";
  /** It is sent before authentication, so it has only what `/readyz` says too. */
  readonly message: string;
}

const request = (): Uint8Array => {
  const chunks = requestFrame(ApiVersions, ownVersionsRequest, 0, { correlationId: 0, clientId: "odradek-startup" });
  return Uint8Array.from(chunks.flatMap((chunk) => [...chunk]));
};

/** What a starting node responds to the first bytes of a connection; null unless they are the probe. */
export function startupResponse(received: Uint8Array, state: () => StartupState): Uint8Array | null {
  const expected = request();
  if (received.length !== expected.length || expected.some((byte, index) => byte !== received[index])) return null;
  const { code, message } = state();
  return new TextEncoder().encode(`${MARK}${code} ${message}\n`);
}

/** Null unless a starting node responds. */
export function probeStartup(
  { net, clock }: { readonly net: Net; readonly clock: Clock },
  { host, port }: Address,
  tls: TlsClient | undefined,
  timeoutMs: number,
): Promise<StartupState | null> {
  return new Promise((resolve) => {
    let text = "";
    const end = (): void => {
      const [, code, message = ""] = /^starting (waiting-for-quorum|node-starting) (.*)\n/.exec(text) ?? [];
      cancel();
      resolve(code === undefined ? null : { code: code as StartupState["code"], message });
      link.destroy();
    };
    const data = (bytes: Uint8Array): void => {
      text += new TextDecoder().decode(bytes);
      if (!MARK.startsWith(text.slice(0, MARK.length)) || text.includes("\n") || text.length > RESPONSE_CHARS_MAX)
        end();
    };
    const cancel = clock.after(timeoutMs, end);
    const opened = (): void => void link.write(request());
    const link = net.connect({ host, port }, () => ({ opened, refused: end, data, drain() {}, closed: end }), tls);
  });
}
