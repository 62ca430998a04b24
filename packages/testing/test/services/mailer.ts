/** The bug: after a restart, this set no longer knows which mails were sent. */
const sent = new Set<string>()

export async function sendMails(send: (to: string) => Promise<unknown>): Promise<void> {
  for (const to of ['anna', 'bert', 'cora']) {
    if (sent.has(to)) continue
    await send(to)
    sent.add(to)
  }
}
