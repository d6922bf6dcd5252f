/** The password policy control, with which a server says that a bind has succeeded only for changing the password. */
import { type BerReader, Control } from "ldapts";

const WARNING_TAG = 0xa0;
const ERROR_TAG = 0x81;

/** The library parses the response's control into the object that the request had. */
export class PasswordPolicyControl extends Control {
  hasError = false;

  constructor() {
    super("1.3.6.1.4.1.42.2.27.8.5.1");
  }

  protected override parseControl(reader: BerReader): void {
    if (reader.readSequence() === null) return;
    if (reader.peek() === WARNING_TAG) reader.readString(WARNING_TAG, true);
    this.hasError = reader.peek() === ERROR_TAG;
  }
}
