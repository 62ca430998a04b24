const octet = /25[0-5]|2[0-4]\d|1?\d?\d/.source
const loopback = new RegExp(`^(?:localhost|127(?:\\.(?:${octet})){3}|\\[::1\\])(?::\\d+)?$|^::1$`, 'i')

/** Whether a host, with or without a port, is reachable only from its own machine. A name that DNS resolves never counts. */
export function isLoopback(host: string): boolean {
  return loopback.test(host)
}
