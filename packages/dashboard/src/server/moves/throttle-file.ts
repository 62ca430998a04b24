import type { SavedThrottle } from '@vivarium/jobs/internal'
import type { Disk } from '@vivarium/platform'
import { z } from 'zod'

const content = z.object({
  clusterId: z.string().nullable(),
  rates: z.array(z.tuple([z.int(), z.number()])),
  pairs: z.array(z.tuple([z.string(), z.array(z.array(z.string())).length(2)])),
})

/** Remembers the dashboard's replication throttle across a restart. The file exists only while that throttle does. */
export class ThrottleFile {
  readonly #path: string
  readonly #disk: Disk

  constructor(disk: Disk, path: string) {
    this.#disk = disk
    this.#path = path
  }

  async read(): Promise<z.output<typeof content> | null> {
    if ((await this.#disk.stat(this.#path)) === null) return null
    return content.parse(JSON.parse((await this.#disk.readFile(this.#path)).toString()))
  }

  async write(clusterId: string | null, throttle: SavedThrottle | null): Promise<void> {
    if (throttle !== null)
      await this.#disk.replaceFile(this.#path, JSON.stringify({ clusterId, ...throttle }))
    else if ((await this.#disk.stat(this.#path)) !== null) await this.#disk.remove(this.#path)
  }
}
