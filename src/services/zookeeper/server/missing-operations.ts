/** Logs, once each, what clients have asked for and this server lacks. Many clients hide the error that they get. */
import type { Address, Logger } from "../../../../base/ports.ts";
import type { Request } from "../protocol/messages.ts";

const knownNames: Readonly<Record<number, string>> = { 13: "check outside a multi", 16: "reconfig", 102: "SASL" };
/** A client can send any number as its opcode. Those from this one on share a line. */
const OPCODES_MAX = 128;

export class MissingOperations {
  private readonly logger: Logger;
  private readonly logged = new Set<string>();

  constructor(logger: Logger) {
    this.logger = logger;
  }

  /** `request` is null if the opcode has no codec. */
  operation(client: Address, opcode: number, request: Request | null): void {
    const unknown = Math.abs(opcode) < OPCODES_MAX ? `the operation with opcode ${opcode}` : "an unknown operation";
    const name = knownNames[opcode] ?? (request === null ? unknown : `this form of ${request.op} on Kafka's znodes`);
    this.once(client, `${name}, which this server does not implement`);
  }

  ttl(client: Address): void {
    this.once(client, "a TTL znode, which needs extendedTypesEnabled=true in this server's file");
  }

  authentication(client: Address): void {
    this.once(client, "an authentication scheme other than digest, which this server does not implement");
  }

  private once({ host, port }: Address, what: string): void {
    if (this.logged.has(what)) return;
    this.logged.add(what);
    this.logger.warn(`The ZooKeeper client at ${host}:${port} requested ${what}. This is logged only once`);
  }
}
