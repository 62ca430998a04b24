import { RequestError } from '../http.ts'

/** The default of `jute.maxbuffer`, less some room for the other fields of a request. */
const maxBytes = 1024 * 1024 - 1024

/** Refuses data that is too large. A server would close the connection without a reason, and fail other requests too. */
export function demandFittingSize(path: string, data: string | Buffer | null): void {
  const [size, room] = [Buffer.byteLength(data ?? ''), maxBytes - Buffer.byteLength(path)]
  if (size > room)
    throw new RequestError(
      400,
      `Nothing was written, because the data of ${path} has ${size} bytes, and that znode can hold at most ${room}. Split the data, or store it elsewhere`,
    )
}
