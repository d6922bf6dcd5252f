/** Something that Odradek adds to Apache Kafka's formats. docs/generated/extensions.md lists them all. */
export interface Extension {
  /** In the name of a file or a setting, `*` stands for any text. */
  readonly name: string;
  /** The first release that has it. */
  readonly since: `${number}.${number}`;
  readonly purpose: string;
  /** What Apache Kafka does with it. */
  readonly apache: string;
  /** What the releases before `since` do with it. */
  readonly earlier: string;
}

/** One that a node has on its disk. compat-tests/apache/extensions/ checks its fate with the real Apache Kafka. */
export interface StoredExtension extends Extension {
  /** After Apache Kafka has run on the node's directories. "restored": it is dropped, and Odradek brings it back. */
  readonly fate: "kept" | "dropped" | "restored";
}
