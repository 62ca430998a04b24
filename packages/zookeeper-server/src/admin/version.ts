/**
 * The version that `srvr` and `mntr` report. Tools use it to find out which features a server has, so the
 * number is that of the ZooKeeper with the same protocol. The part after the dash names this implementation.
 */
export const versionText = '3.9.3-vivarium-0.8.0, built on 2027-01-10 00:00 UTC'
