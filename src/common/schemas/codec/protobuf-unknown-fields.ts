/**
 * The fields of decoded messages that their schema lacks. A record has some if its producer has passed on a message of
 * a later version. They are kept beside the object, because their numbers would mean something else in a copy that is
 * written as another message.
 */

interface UnknownFields {
  readonly typeName: string;
  /** Each field's tag, and the bytes after that. */
  readonly fields: readonly UnknownField[];
}

export type UnknownField = readonly [tag: number, bytes: Uint8Array];

const byMessage = new WeakMap<object, UnknownFields>();
let count = 0;

export function rememberUnknownFields(message: object, typeName: string, fields: readonly UnknownField[]): void {
  byMessage.set(message, { typeName, fields });
  count++;
}

/** Most processes never see one, and look nothing up. */
export const hasSeenUnknownFields = (): boolean => count > 0;

export function unknownFieldsOf(message: unknown, typeName: string): readonly UnknownField[] {
  const found = byMessage.get(message as object);
  return found?.typeName === typeName ? found.fields : [];
}
