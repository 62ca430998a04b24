// Address templates, in which `{host}` and `{id}` are replaced by a broker's host and id.
import { z } from 'zod'

/** Returns the schema of a template whose filled-in form must match `address`. */
export function addressTemplate(address: z.ZodType, example: string) {
  return z.string().refine(template => {
    const filled = fillAddressTemplate(template, 1, 'broker.example:9092')
    return filled !== template && !/[{}]/.test(filled) && address.safeParse(filled).success
  }, `is not an address with {host} or {id}, such as ${example}`)
}

/**
 * Fills in a template for the broker that advertises `address` (`host:port`). An IPv6 host keeps its
 * brackets.
 */
export function fillAddressTemplate(template: string, id: number, address: string): string {
  const host = address.slice(0, address.lastIndexOf(':'))
  return template.replace(/\{(host|id)\}/g, (_, name) => (name === 'host' ? host : String(id)))
}
