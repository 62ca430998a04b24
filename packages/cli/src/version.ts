/** Version of all packages. */
export const version = '0.7.0'
