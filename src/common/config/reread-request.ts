/**
 * Followed by a table's topic, it is a setting of a change capture source. Each new value asks for one reading of that
 * table. `odradek reread` and the sinks write it, so it is no part of what a user declares.
 */
export const REREAD_REQUEST = "odradek.reread.request.";
