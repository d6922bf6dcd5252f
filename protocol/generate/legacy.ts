/**
 * `protocol/generated/legacy/`: codecs for the versions of the client APIs that Kafka 4.0 removed (KIP-896), from the
 * definitions of the last release that has them. Each codec also covers the oldest version that remains, through which
 * a request is upgraded.
 */
import { type EmittedFile, emitApi } from "./emit.ts";
import type { Source } from "./plan.ts";
import { type Definition, readDefinition } from "./read.ts";

export const LEGACY_RELEASE = "3.9.1";

/** Their removed versions were for brokers, or for early access. */
const notForOldClients = /^(AlterPartition|WriteTxnMarkers|Share)/;

export function planLegacy(sources: readonly Source[], current: readonly Definition[]): EmittedFile[] {
  const old = sources.map(({ text, artifact, path }) => readDefinition(text, artifact, path));
  return old.flatMap((request) => {
    if (request.type !== "request" || notForOldClients.test(request.name)) return [];
    const max = current.find(({ name }) => name === request.name)?.versions?.min ?? 0;
    if (max === 0) return [];
    const response = old.find(({ name }) => name === request.name.replace(/Request$/, "Response")) as Definition;
    const cut = (each: Definition): Definition => ({ ...each, versions: { min: 0, max }, listeners: ["broker"] });
    const { path, text } = emitApi(cut(request), cut(response)) as EmittedFile;
    return [{ path: `legacy/${path}`, text: text.replaceAll('from "../', 'from "../../') }];
  });
}
