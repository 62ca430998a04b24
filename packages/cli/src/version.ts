/** Version of all packages. */
export const version = '0.2.0'
