/** Version of all packages. */
export const version = '0.8.0'
