import { File, Folder, type Node } from './file-tree.ts'
import type { ProcessLifetime } from './machine.ts'

/**
 * Simulates the rules of NTFS. A file that Node has open can be renamed and deleted, as on other systems, but
 * it cannot be replaced, and its folder cannot be renamed. In addition, a folder can never be replaced, and
 * names are case-insensitive.
 */
export class WindowsRules {
  readonly #handles = new Map<File, Set<{ life: ProcessLifetime }>>()

  /** Counts a file as open, until the returned function is called or the process has exited. */
  open(file: File, life: ProcessLifetime): () => void {
    const handle = { life }
    const handles = this.#handles.get(file) ?? new Set()
    this.#handles.set(file, handles.add(handle))
    return () => {
      if (handles.delete(handle) && handles.size === 0) this.#handles.delete(file)
    }
  }

  /** Whether `node` cannot take the place of `present` now. */
  refusesRename(node: Node | null, present: Node | null): boolean {
    if (present instanceof Folder || (present instanceof File && this.#isOpen(present))) return true
    return node instanceof Folder && node.files().some(([, file]) => this.#isOpen(file))
  }

  /**
   * Looks `name` up in the folder, ignoring case, and returns the spelling of the matching entry. Returns
   * `name` unchanged if no entry matches.
   */
  spelling(folder: Folder, name: string): string {
    if (folder.names.has(name)) return name
    const lower = name.toLowerCase()
    return folder.names.keys().find(own => own.length === name.length && own.toLowerCase() === lower) ?? name
  }

  #isOpen(file: File): boolean {
    return (
      this.#handles
        .get(file)
        ?.values()
        .some(({ life }) => !life.isOver) ?? false
    )
  }
}
