/** A rejected request, with the error code that clients of Confluent's registry expect. */
export class RegistryError extends Error {
  override name = 'RegistryError'
  readonly code: number

  constructor(code: number, message: string) {
    super(message)
    this.code = code
  }

  /** The HTTP status: codes such as 40401 begin with it. */
  get status(): number {
    return this.code < 1_000 ? this.code : Math.floor(this.code / 100)
  }
}

export const errors = {
  subjectNotFound: (subject: string) => new RegistryError(40401, `Subject '${subject}' not found.`),
  versionNotFound: (version: number | string) => new RegistryError(40402, `Version ${version} not found.`),
  schemaNotFound: (id?: number | string) =>
    new RegistryError(40403, `Schema ${id === undefined ? '' : `${id} `}not found`),
  subjectIsDeleted: (subject: string) =>
    new RegistryError(
      40404,
      `Subject '${subject}' was soft deleted. Set permanent=true to delete it permanently`,
    ),
  subjectIsNotDeleted: (subject: string) =>
    new RegistryError(
      40405,
      `Subject '${subject}' must be deleted first before it can be deleted permanently`,
    ),
  versionIsDeleted: (subject: string, version: number) =>
    new RegistryError(
      40406,
      `Version ${version} of '${subject}' was soft deleted. Set permanent=true to delete it permanently`,
    ),
  versionIsNotDeleted: (subject: string, version: number) =>
    new RegistryError(
      40407,
      `Version ${version} of '${subject}' must be deleted first before it can be deleted permanently`,
    ),
  noOwnLevel: (subject: string) =>
    new RegistryError(40408, `Subject '${subject}' does not have subject-level compatibility configured`),
  noOwnMode: (subject: string) =>
    new RegistryError(40409, `Subject '${subject}' does not have subject-level mode configured`),
  incompatible: (subject: string, reasons: readonly string[]) =>
    new RegistryError(
      40901,
      `Schema being registered is incompatible with an earlier schema for subject "${subject}", details: [${reasons.join(', ')}]`,
    ),
  invalidSchema: (reason: string) => new RegistryError(42201, `Invalid schema: ${reason}`),
  invalidVersion: (version: string) =>
    new RegistryError(
      42202,
      `The specified version '${version}' is not a valid version id. Allowed values are between [1, 2^31-1] and the string "latest"`,
    ),
  invalidLevel: () =>
    new RegistryError(
      42203,
      'Invalid compatibility level. Valid values are none, backward, forward, full, backward_transitive, forward_transitive, and full_transitive',
    ),
  invalidMode: () =>
    new RegistryError(
      42204,
      'Invalid mode. Valid values are READWRITE, READONLY, READONLY_OVERRIDE and IMPORT',
    ),
  notPermitted: (reason: string) => new RegistryError(42205, reason),
  isReferenced: (subject: string, version: number) =>
    new RegistryError(42206, `One or more references exist to version ${version} of '${subject}'`),
  invalidSubject: (subject: string) => new RegistryError(42208, `The subject '${subject}' is not valid`),
  tooLarge: () =>
    new RegistryError(42209, "The schema exceeds the maximum record size of the registry's topic"),
  invalidRuleSet: (reason: string) => new RegistryError(42210, `Invalid rule set: ${reason}`),
  contextNotEmpty: (context: string) => new RegistryError(42211, `The context '${context}' is not empty`),
  store: (reason: string) => new RegistryError(50001, `Cannot write to the registry's topic: ${reason}`),
  timeout: (reason: string) => new RegistryError(50002, reason),
  forwarding: (reason: string) =>
    new RegistryError(50003, `Cannot forward the request to the leader: ${reason}`),
  noWriter: () => new RegistryError(50004, 'The registry has no leader at the moment. Try again'),
} as const
