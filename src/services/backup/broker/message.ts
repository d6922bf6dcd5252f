/** RestoreTopics, an API of Odradek's own that ApiVersions does not list: a command in JSON, and record batches. */
import { DecodeError } from "../../../../protocol/bytes/decode-error.ts";
import type { Message } from "../../../../protocol/message.ts";
import { OWN_KEYS_FROM } from "../../../client/network/api-versions.ts";

export interface RestoreRequest {
  /** A `RestoreCommand`, in JSON. */
  readonly command: string;
  readonly records: Uint8Array;
}

export interface RestoreResponse {
  readonly errorCode: number;
  readonly errorMessage: string | null;
  /** An offset or a producer id, by the command; otherwise -1. */
  readonly value: number;
}

const COMMAND_BYTES_MAX = 1 << 20;

export const RestoreTopics: Message<RestoreRequest, RestoreResponse> = {
  key: OWN_KEYS_FROM + 57,
  name: "RestoreTopics",
  versions: [0, 0],
  flexibleFrom: 1,
  latestVersionUnstable: false,
  listeners: ["broker"],
  readRequest(from) {
    const command = from.bytes();
    if (command.length > COMMAND_BYTES_MAX)
      throw new DecodeError(`a restore command of more than ${COMMAND_BYTES_MAX} bytes`);
    return { command: new TextDecoder().decode(command), records: from.bytes() };
  },
  writeRequest(to, { command, records }) {
    to.bytes(new TextEncoder().encode(command));
    to.bytes(records);
  },
  readResponse: (from) => JSON.parse(new TextDecoder().decode(from.bytes())),
  writeResponse: (to, response) => to.bytes(new TextEncoder().encode(JSON.stringify(response))),
};

/** The value of a probe's response from a broker that can restore a tiered topic. */
export const HAS_TIERING = 1;
