import type { Admin } from '../types/admin.ts'

/** The first argument of a method of `Admin`. */
export type AdminArgument<Name extends Exclude<keyof Admin, 'events'>> = Parameters<Admin[Name]>[0]
