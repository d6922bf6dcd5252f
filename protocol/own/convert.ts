/** For a message whose users need other types than those on the wire, such as null for an empty string. */
import type { Message } from "../message.ts";

export interface Conversion<Wire, Value> {
  fromWire(wire: Wire): Value;
  toWire(value: Value): Wire;
}

export function convertRequest<Wire, Request, Response>(
  message: Message<Wire, Response>,
  { fromWire, toWire }: Conversion<NoInfer<Wire>, Request>,
): Message<Request, Response> {
  return {
    ...message,
    readRequest: (from, version) => fromWire(message.readRequest(from, version)),
    writeRequest: (to, request, version) => message.writeRequest(to, toWire(request), version),
  };
}

export function convertResponse<Wire, Request, Response>(
  message: Message<Request, Wire>,
  { fromWire, toWire }: Conversion<NoInfer<Wire>, Response>,
): Message<Request, Response> {
  return {
    ...message,
    readResponse: (from, version) => fromWire(message.readResponse(from, version)),
    writeResponse: (to, response, version) => message.writeResponse(to, toWire(response), version),
  };
}
