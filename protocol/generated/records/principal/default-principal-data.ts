// From kafka-clients: common/message/DefaultPrincipalData.json. Do not edit: npm run generate.
import type { Reader } from "../../../bytes/reader.ts";
import type { Writer } from "../../../bytes/writer.ts";
import type { RecordSchema } from "../../../message.ts";
import * as own from "../../../own/values.ts";

export interface DefaultPrincipalData {
  type: string;
  name: string;
  tokenAuthenticated: boolean;
  /** Odradek's own. */
  tokenGroups?: ReadonlyArray<string> | undefined;
}

export function readDefaultPrincipalData(from: Reader, _version: number): DefaultPrincipalData {
  const type = from.compactString();
  const name = from.compactString();
  const tokenAuthenticated = from.bool();
  let tokenGroups: DefaultPrincipalData["tokenGroups"];
  for (let tags = from.unsignedVarint(); tags > 0; tags--) {
    const tag = from.unsignedVarint();
    const size = from.unsignedVarint();
    switch (tag) {
      case 20000: {
        tokenGroups = own.readField(from, size, (from) => Array.from({ length: from.compactArrayLength(1) }, () => from.compactString()));
        break;
      }
      default: from.skip(size);
    }
  }
  const value: DefaultPrincipalData = { type, name, tokenAuthenticated };
  if (tokenGroups !== undefined) value.tokenGroups = tokenGroups;
  return value;
}

export function writeDefaultPrincipalData(to: Writer, value: DefaultPrincipalData, _version: number): void {
  to.compactString(value.type);
  to.compactString(value.name);
  to.bool(value.tokenAuthenticated);
  to.unsignedVarint(value.tokenGroups !== undefined ? 1 : 0);
  if (value.tokenGroups !== undefined) {
    const mark = to.openTag(20000);
    to.compactArrayLength(value.tokenGroups.length);
    for (const each of value.tokenGroups) {
      to.compactString(each);
    }
    to.closeTag(mark);
  }
}

export const DefaultPrincipalData: RecordSchema<DefaultPrincipalData> = {
  name: "DefaultPrincipalData",
  apiKey: null,
  versions: [0, 0],
  flexibleFrom: 0,
  read: readDefaultPrincipalData,
  write: writeDefaultPrincipalData,
};
