/** The session timeout of the monitor's probe. It is odd, so that rules can ignore the probe's expiries. */
export const probeSessionTimeoutMs = 9_973

/** At most this share of `probe_requests` are transactions: two of five, or three of eight with a write. */
export const probeWriteShare = 0.4
