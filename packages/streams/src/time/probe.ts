import { Fifo } from '@vivarium/platform'

const maxTickets = 1_000

/**
 * Asks whether everything upstream of a step has been processed.
 *
 * An empty repartition topic does not show that, because its writers may lag or be dead. So the step draws a
 * ticket, which its task reports. Each source partition adopts the ticket when it has reached the end offset that
 * it had afterwards, and the ticket returns to the step like a watermark: behind all earlier results.
 *
 * One answer serves the questions of all tasks, because a ticket stands for all lower ones. A higher ticket that
 * is already under way would answer a question too early, and clocks differ too much to rule that out. So a question
 * gets its ticket only after the reports of all tasks have been read again, and the ticket exceeds all of theirs.
 * Nothing is sent while no step asks.
 */
export class Probe {
  /** The highest ticket that this task has drawn. */
  asked = -1
  readonly #answer: () => number
  /** The tickets that are under way, each with the last question that it serves. */
  readonly #tickets = new Fifo<{ ticket: number; question: number }>()
  /** The number of the last question that has reached each stage. */
  readonly #questions = { posed: 0, sealed: 0, drawn: 0, answered: 0 }

  constructor(answer: () => number) {
    this.#answer = answer
  }

  /** The highest ticket that has returned. Infinite if there is no answer to wait for. */
  get answered(): number {
    return this.#answer()
  }

  /** Draws a ticket that is no lower than the wall-clock time. */
  ask(wallClockMs: number): number {
    this.asked = Math.max(Math.floor(wallClockMs), this.asked, this.#answer() + 1)
    return this.asked
  }

  /** @internal Returns the number of a question that is answered once all records that exist now have come through. */
  pose(): number {
    return ++this.#questions.posed
  }

  /** @internal */
  isAnswered(question: number): boolean {
    const { answered } = this
    while (this.#tickets.length > 0 && this.#tickets.peek()!.ticket <= answered)
      this.#questions.answered = this.#tickets.shift()!.question
    return answered === Number.POSITIVE_INFINITY || question <= this.#questions.answered
  }

  /** @internal Call it before the reports are read. Returns whether questions need a ticket. */
  seal(): boolean {
    const questions = this.#questions
    questions.sealed = questions.posed
    return !this.isAnswered(questions.sealed) && questions.sealed > questions.drawn
  }

  /**
   * @internal Draws a ticket for the sealed questions, above the `highest` in the reports. That is null while a
   * writer has reported no ticket, and so may have some under way that nobody knows of. It then gets one to report.
   */
  draw(highest: number | null, wallClockMs: number): void {
    const questions = this.#questions
    if (questions.sealed === questions.drawn || this.#tickets.length >= maxTickets) return
    if (highest !== null) {
      this.asked = Math.max(this.ask(wallClockMs), highest + 1)
      this.#tickets.push({ ticket: this.asked, question: questions.sealed })
      questions.drawn = questions.sealed
    } else if (this.asked < 0) this.ask(wallClockMs)
  }
}
