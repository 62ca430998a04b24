import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'

/** Packs files into one, because a data folder contains hundreds of small ones. */
export async function pack(folder: string, survey: unknown): Promise<Buffer> {
  const files: Record<string, string> = {}
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    // The files at the top are settings with paths of this machine, and are rewritten at each start.
    if (!entry.isFile() || entry.parentPath === folder) continue
    // Skip the file that reserves disk space: it holds 16 MB of random bytes, and a server recreates it.
    if (entry.name === '.disk-reserve') continue
    // Skip RocksDB's diagnostic log: it contains paths of this machine, and no program reads it.
    if (entry.name === 'LOG') continue
    const path = join(entry.parentPath, entry.name)
    files[path.slice(folder.length + 1)] = (await readFile(path)).toString('base64')
  }
  return gzipSync(JSON.stringify({ survey, files }), { level: 9 })
}

/** Writes the files into a folder. Returns the data that clients must find in them. */
export async function unpack(packed: Buffer, folder: string): Promise<unknown> {
  const { survey, files } = JSON.parse(gunzipSync(packed).toString()) as {
    survey: unknown
    files: Record<string, string>
  }
  for (const [name, content] of Object.entries(files)) {
    const path = join(folder, name)
    await mkdir(dirname(path), { recursive: true })
    await writeFile(path, Buffer.from(content, 'base64'))
  }
  return survey
}
