/** The health of a node whose controller is the test: no leader is replaced unknown to it. */

export const undoubtedHealth = {
  pins: { appended: (): null => null },
  coordinators: { whenConfirmed: (): null => null },
};
