/** Sends pushed metrics to an OTLP/HTTP endpoint: one request at a time, from a bounded queue. */
import type { Cancel, Ports } from "../../base/ports.ts";
import { ThrottledWarnings } from "../../base/throttled-warnings.ts";
import type { OtlpEndpoint } from "../config/telemetry.ts";
import { encodeExport, type Payload } from "./otlp.ts";

const QUEUE_BYTES_MAX = 16 << 20;
/** Pushes are joined up to this size; a larger one is sent alone. */
const REQUEST_BYTES_MAX = 1 << 20;
const TIMEOUT_MS = 10_000;
const RESPONSE_BYTES_MAX = 64 << 10;
/** After each failed attempt; then the request is dropped. */
const BACKOFFS_MS: readonly number[] = [1_000, 2_000, 4_000, 8_000];
/** Without the URL, which may contain a secret. */
const SUBJECT = "Cannot forward client metrics to odradek.telemetry.otlp.endpoint";

type ForwarderPorts = Pick<Ports, "clock" | "logger" | "net">;

export class OtlpForwarder {
  /** In pushes. */
  forwarded = 0;
  dropped = 0;
  readonly #endpoint: OtlpEndpoint;
  readonly #ports: ForwarderPorts;
  readonly #warnings: ThrottledWarnings;
  readonly #queue: Uint8Array[] = [];
  /** Includes the request in flight. */
  #queuedBytes = 0;
  #state: "idle" | "sending" | "closed" = "idle";
  #cancelBackoff: Cancel | null = null;

  constructor(endpoint: OtlpEndpoint, ports: ForwarderPorts) {
    this.#endpoint = endpoint;
    this.#ports = ports;
    this.#warnings = new ThrottledWarnings(ports);
  }

  add(payload: Payload, labels: Readonly<Record<string, string>>): void {
    const bytes = encodeExport(payload, labels, QUEUE_BYTES_MAX - this.#queuedBytes);
    if (bytes === null) {
      this.dropped++;
      return;
    }
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
    if (this.#state === "idle") this.#sendNext();
  }

  /** What is still queued is dropped. */
  close(): void {
    this.#state = "closed";
    this.#cancelBackoff?.();
  }

  #sendNext(): void {
    this.#state = this.#queue.length === 0 ? "idle" : "sending";
    if (this.#state === "idle") return;
    let bytes = 0;
    const tooMany = this.#queue.findIndex(({ length }, index) => {
      bytes += length;
      return index > 0 && bytes > REQUEST_BYTES_MAX;
    });
    const pushes = this.#queue.splice(0, tooMany < 0 ? this.#queue.length : tooMany);
    // Concatenated protobuf messages are one message with the repeated fields of all.
    void this.#send(Buffer.concat(pushes), pushes.length, 0);
  }

  async #send(body: Uint8Array, pushes: number, attempt: number): Promise<void> {
    const failure = await this.#post(body);
    if (this.#state === "closed") return;
    if (failure === null) {
      this.#warnings.resolved(SUBJECT);
      this.forwarded += pushes;
    } else {
      this.#warnings.failed(SUBJECT, failure);
      const backoffMs = BACKOFFS_MS[attempt];
      if (backoffMs !== undefined) {
        this.#cancelBackoff = this.#ports.clock.after(backoffMs, () => void this.#send(body, pushes, attempt + 1));
        return;
      }
      this.dropped += pushes;
    }
    this.#queuedBytes -= body.length;
    this.#sendNext();
  }

  /** Resolves to the reason of a failure, or null. */
  async #post(body: Uint8Array): Promise<string | null> {
    const { url } = this.#endpoint;
    const headers = { ...this.#endpoint.headers, "content-type": "application/x-protobuf" };
    const sent = this.#ports.net.ask?.({
      url,
      body,
      headers,
      timeoutMs: TIMEOUT_MS,
      answerBytesMax: RESPONSE_BYTES_MAX,
    });
    if (sent === undefined) return "this environment has no HTTP";
    return sent.then(
      () => null,
      ({ message }: Error) => message,
    );
  }
}
