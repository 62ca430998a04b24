const minFreedBytes = 4_096

/**
 * Frees the memory of a large array immediately. The garbage collector would let hundreds of MB pile up
 * first.
 */
export function free({ buffer, length }: Uint8Array): void {
  // An array that is only a part of its memory may share it with others.
  if (length >= minFreedBytes && length === buffer.byteLength) (buffer as ArrayBuffer).transfer(0)
}
