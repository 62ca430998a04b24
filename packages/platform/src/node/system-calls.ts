import { promisify } from 'node:util'
import { loadKoffi } from './koffi.ts'

/** System calls that Node lacks. They return −1 if they fail, including when a socket is full. */
interface SystemCalls {
  send(socket: number, bytes: Uint8Array, length: number, flags: number): number
  /** `offset` is a 64-bit integer, which the kernel advances. */
  sendfile(socket: number, file: number, offset: BigInt64Array, length: number): number
  /** Runs `sendfile` in the thread pool. Both descriptors must stay open until it resolves. */
  sendfileInBackground(socket: number, file: number, position: number, length: number): Promise<number>
  /** Returns a second descriptor, which child processes do not inherit. */
  duplicate(descriptor: number): number
  /** Allocates disk space for a part of a file, without changing its size. */
  reserve(file: number, position: number, length: number): number
  /** Makes the kernel read twice as far ahead in a file. */
  adviseSequential(file: number): number
  getrusage(who: number, usage: BigInt64Array): number
  /** Returns the size of a socket's send queue, which shrinks with each acknowledgement of the peer. */
  unacknowledgedBytes(socket: number): number
  /** Reads a byte with preadv2, and discards it. */
  readByte(file: number, position: number, flags: number): number
  /** The error of the last call. */
  errno(): number
}

const F_DUPFD_CLOEXEC = 1030
const FALLOC_FL_KEEP_SIZE = 1
const POSIX_FADV_SEQUENTIAL = 2
const SIOCOUTQ = 0x5411

const preadv2Numbers: Readonly<Record<string, number>> = { x64: 327, arm64: 286 }

/** Undefined until first use, because loading them takes time. */
let calls: SystemCalls | null | undefined

/** Returns null if this machine lacks them. */
export function systemCalls(): SystemCalls | null {
  if (calls === undefined) calls = loadCalls()
  return calls
}

function loadCalls(): SystemCalls | null {
  // Other systems have no such calls, or some with other arguments.
  if (process.platform !== 'linux') return null
  const koffi = loadKoffi()
  if (koffi === null) return null
  // Null means the program itself, which has already loaded the C library.
  const program = koffi.load(null)
  // By its number, because older C libraries lack the function.
  const syscall = program.func(
    'long syscall(long number, long a, const void *b, long c, long d, long e, long f)',
  )
  const preadv2 = preadv2Numbers[process.arch]
  const oneByte = new BigUint64Array([koffi.address(koffi.alloc('char', 1)), 1n])
  const sendfile = program.func('long sendfile(int socket, int file, int64_t *offset, size_t length)')
  const fcntl = program.func('int fcntl(int descriptor, int command, int argument)')
  const fallocate = program.func('int fallocate(int file, int mode, int64_t position, int64_t length)')
  const fadvise = program.func('int posix_fadvise(int file, int64_t position, int64_t length, int advice)')
  const ioctl = program.func('int ioctl(int descriptor, unsigned long request, int *result)')
  const result = new Int32Array(1)
  return {
    unacknowledgedBytes: socket => (ioctl(socket, SIOCOUTQ, result) === 0 ? result[0]! : -1),
    adviseSequential: file => fadvise(file, 0, 0, POSIX_FADV_SEQUENTIAL),
    reserve: (file, position, length) => fallocate(file, FALLOC_FL_KEEP_SIZE, position, length),
    readByte: (file, position, flags) =>
      preadv2 === undefined ? -1 : syscall(preadv2, file, oneByte, 1, position, 0, flags),
    errno: () => (preadv2 === undefined ? 0 : koffi.errno()),
    send: program.func('long send(int socket, const void *bytes, size_t length, int flags)'),
    sendfile,
    sendfileInBackground: (socket, file, position, length) =>
      promisify(sendfile.async)(socket, file, [position], length),
    duplicate: descriptor => fcntl(descriptor, F_DUPFD_CLOEXEC, 0),
    getrusage: program.func('int getrusage(int who, int64_t *usage)'),
  }
}
