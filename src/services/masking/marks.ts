/** The headers that mark the records of a masked view. No imports: the console uses this file too. */

/** Its value lists the paths that the view masks. */
export const MASKED_HEADER = "__odradek_masked";
/** The only header of a record whose content is withheld. Its value is the reason. */
export const WITHHELD_HEADER = "__odradek_withheld";

export const isMaskHeader = ({ key }: { readonly key: unknown }): boolean =>
  key === MASKED_HEADER || key === WITHHELD_HEADER;
