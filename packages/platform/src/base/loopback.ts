const octet = /25[0-5]|2[0-4]\d|1?\d?\d/.source
const loopback = new RegExp(`^(?:localhost|127(?:\\.(?:${octet})){3}|\\[::1\\])(?::\\d+)?$|^::1$`, 'i')

/**
 * Whether a host, with or without a port, is localhost or a loopback address. Other host names return false,
 * even if DNS resolves them to a loopback address.
 */
export function isLoopback(host: string): boolean {
  return loopback.test(host)
}
