import { randomBytes, type ScryptOptions, scrypt, timingSafeEqual } from 'node:crypto'
import { promisify } from 'node:util'

const derive = promisify<string, Buffer, number, ScryptOptions, Buffer>(scrypt)

/** 2¹⁵ rounds over 32 MB, three times: about a fifth of a second, once for each login. */
const defaultCost = { ln: 15, r: 8, p: 3 }
/** Maximum memory that a hash from a file may require. */
const maxMemoryBytes = 256 * 1024 * 1024
const hashBytes = 32

/**
 * Hashes a password with scrypt and a new salt. The text says how it was made, in the usual form
 * `$scrypt$ln=15,r=8,p=3$salt$hash`.
 */
export async function hashPassword(password: string): Promise<string> {
  const salt = randomBytes(16)
  const { ln, r, p } = defaultCost
  const hash = await derived(password, salt, { ...defaultCost, length: hashBytes })
  return `$scrypt$ln=${ln},r=${r},p=${p}$${unpadded(salt)}$${unpadded(hash)}`
}

/** Whether a text is such a hash, and asks for no more memory than this program allows. */
export function isPasswordHash(text: string): boolean {
  return parsed(text) !== null
}

/** Whether a hash was made from this password. False if the text is not a hash. */
export async function isPassword(password: string, hash: string): Promise<boolean> {
  const expected = parsed(hash)
  if (expected === null) return false
  const { salt, bytes, ...cost } = expected
  return timingSafeEqual(await derived(password, salt, { ...cost, length: bytes.length }), bytes)
}

interface Cost {
  /** Logarithm of the number of rounds. */
  ln: number
  r: number
  p: number
}

function parsed(text: string): (Cost & { salt: Buffer; bytes: Buffer }) | null {
  const form = /^\$scrypt\$ln=(\d{1,2}),r=(\d{1,2}),p=(\d{1,2})\$([\w+/]{11,86})\$([\w+/]{22,86})$/.exec(text)
  if (form === null) return null
  const [ln, r, p] = [Number(form[1]), Number(form[2]), Number(form[3])]
  if (ln < 1 || r < 1 || p < 1 || memoryOf({ ln, r, p }) > maxMemoryBytes) return null
  return { ln, r, p, salt: Buffer.from(form[4]!, 'base64'), bytes: Buffer.from(form[5]!, 'base64') }
}

function derived(password: string, salt: Buffer, { ln, r, p, length }: Cost & { length: number }) {
  // The same text can have several Unicode representations.
  const text = password.normalize('NFKC')
  return derive(text, salt, length, { N: 2 ** ln, r, p, maxmem: 2 * memoryOf({ ln, r, p }) })
}

function memoryOf({ ln, r, p }: Cost): number {
  return 128 * r * (2 ** ln + p)
}

function unpadded(bytes: Buffer): string {
  return bytes.toString('base64').replace(/=+$/, '')
}
