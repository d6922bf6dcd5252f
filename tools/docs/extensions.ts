/** docs/generated/extensions.md: everything that Odradek adds to Apache Kafka's formats. */
import { ownApis } from "../../protocol/own/apis.ts";
import { otherExtensions, ownContents } from "../../protocol/own/contents.ts";
import type { Extension } from "../../protocol/own/extension.ts";
import { ownTags } from "../../protocol/own/tags.ts";
import { ownMetadata } from "../../src/broker/metadata/records/own-metadata.ts";
import { ownFiles, ownMarks } from "../../storage/files/own-files.ts";
import { code, list, page, table } from "./markdown.ts";

export const allExtensions: readonly Extension[] = [
  ...ownFiles,
  ...ownMarks,
  ...ownMetadata,
  ...ownContents,
  ...ownTags,
  ...ownApis,
  ...otherExtensions,
];

/** `columns` are those that only this kind of extension has. */
function section<Each extends Extension>(
  title: string,
  all: readonly Each[],
  columns: Readonly<Record<string, (each: Each) => string>>,
): string {
  const rows = all.map((each) => [
    code(each.name),
    ...Object.values(columns).map((cell) => cell(each)),
    each.purpose,
    each.apache,
    each.since,
    each.since === "0.1" ? "" : each.earlier,
  ]);
  const head = ["Name", ...Object.keys(columns), "Purpose", "Apache Kafka", "Since", "Earlier releases"];
  return `## ${title}\n\n${table(head, rows)}`;
}

export function extensionsDocument(): string {
  const fate = { Fate: (each: { readonly fate: string }) => each.fate };
  return page(
    "# Extensions of Apache Kafka's formats",
    "This page lists what Odradek adds to Apache Kafka's files, metadata and protocol. [Migration](../migration.md#switch-back) has the steps for switching a node. In a name, `*` stands for any text. The fate is what happens when Apache Kafka runs on the node's directories:",
    list(
      "**kept**: it is unchanged afterwards. So is every other `odradek.*` [setting of brokers](config.md).",
      "**dropped**: Apache Kafka removes it, and Odradek does not need the old value.",
      "**restored**: Apache Kafka removes it, and Odradek brings it back from a copy.",
    ),
    "Backups, the ZooKeeper endpoint's logs, Streams' state directories, certificate files, and the state that sinks keep in their targets are not listed. They have formats of their own, and lie outside the log directories.",
    section("Files in a log directory", ownFiles, fate),
    section("Marks in Apache Kafka's files", ownMarks, { In: ({ within }) => within.map(code).join(", "), ...fate }),
    section("Metadata", ownMetadata, { Kind: ({ kind }) => kind, ...fate }),
    section("Topics, headers and offsets", ownContents, { Kind: ({ kind }) => kind, ...fate }),
    section("Tagged fields", ownTags, { In: ({ within }) => within, Tag: ({ tag }) => String(tag) }),
    section("APIs", ownApis, { Key: ({ key }) => String(key) }),
    section("Others", otherExtensions, {}),
  );
}
