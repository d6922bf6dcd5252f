/** What an embedded format implements. */
import type { RecordHeader } from "../../../../protocol/records/builder.ts";
import type { RequestWork } from "../../../common/http/work.ts";
import type { JsonReader, Span } from "../../../common/json/reader.ts";
import type { Session } from "../kafka/session.ts";
import type { ProduceBody } from "../records/produce-body.ts";

export interface FormatContext {
  readonly session: Session;
  readonly work: RequestWork;
  readonly topic: string;
}

export interface FieldContext extends FormatContext {
  readonly isKey: boolean;
}

export interface ScannedBody {
  readonly body: ProduceBody;
  readonly keySchemaId: number | null;
  readonly valueSchemaId: number | null;
}

/** The `key` or `value` of a v3 record. */
export interface V3Field {
  readonly reader: JsonReader;
  /** Valid JSON in UTF-8, and not null. */
  readonly data: Span;
  /** All of its members, such as `schema_id`. */
  readonly members: ReadonlyMap<string, Span>;
}

export interface EncodedField {
  readonly bytes: Uint8Array;
  /** For the delivery report, besides `type` and `size`. */
  readonly report?: object;
}

/** A consumed key or value. A header of its record may name its schema. */
export interface FramedField {
  readonly bytes: Buffer;
  readonly headers: readonly RecordHeader[];
}

/** Each function throws KafkaError for what it cannot convert. */
export interface EmbeddedFormat {
  /** The body of a v2 produce request. */
  scan(bytes: Buffer, context: FormatContext): Promise<ScannedBody>;
  /** A key or value of a v3 produce request. */
  encode(field: V3Field, context: FieldContext): Promise<EncodedField> | EncodedField;
  /** The JSON of a consumed key or value. The result may be a view of its bytes. Null stands for base64. */
  readonly toJson: ((field: FramedField, context: FieldContext) => Promise<Buffer>) | null;
}
