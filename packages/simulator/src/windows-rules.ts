import { File, Folder, type Node } from './file-tree.ts'
import type { ProcessLifetime } from './machine.ts'

/**
 * The rules of NTFS for files that Node has opened. They can be renamed and deleted, as on other systems. But
 * they cannot be replaced, and their folders cannot be renamed. Also, no folder can be replaced, and names
 * that differ only in case are the same.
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
   * Returns the name as the folder spells it, ignoring case; or the name itself if there is no such entry.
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
