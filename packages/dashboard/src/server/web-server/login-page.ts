import { createHash } from 'node:crypto'
import type { Context } from 'hono'

const style = `
:root { color-scheme: light dark; font: 0.875rem / 1.5 system-ui, sans-serif; }
body { margin: 15vh auto 0; padding: 0 1rem; max-width: 24rem; }
h1 { font-size: 1.5rem; }
label { display: block; font-weight: 600; }
input, button { font: inherit; padding: 0.5rem 0.75rem; border: 1px solid light-dark(#767f83, #8a959b); border-radius: 6px; }
input { box-sizing: border-box; width: 100%; margin: 0.25rem 0 1rem; }
button { border-color: transparent; background: light-dark(#0b6e63, #5cc9b8); color: light-dark(#ffffff, #08201d); font-weight: 600; }
`

/** Browsers share cookies across all ports of a host, so each dashboard uses a different cookie name. */
export function cookieOf(secret: string, isSecure: boolean, basePath: string) {
  return {
    cookie: `vivarium-${createHash('sha256').update(secret).digest('hex').slice(0, 8)}`,
    cookieOptions: { httpOnly: true, sameSite: 'Strict', path: basePath || '/', secure: isSecure } as const,
  }
}

/**
 * Makes the login page reload once if the user came from another site, such as a notification. Browsers omit
 * the `SameSite=Strict` session cookie on a cross-site request, but send it on the reload.
 */
export function withRetry(c: Context, html: string): string {
  const isFromLink = c.req.method === 'GET' && c.req.header('sec-fetch-site') === 'cross-site'
  return isFromLink ? html.replace('<title>', '<meta http-equiv="refresh" content="0">\n<title>') : html
}

/** The page that asks for the token. */
export function loginPage(problem: string): string {
  return page(`<p role="alert">${problem}</p>
<form method="post" action="?">
<input name="username" autocomplete="username" value="vivarium" hidden>
<label for="token">Token</label>
<input id="token" name="token" type="password" autocomplete="current-password" required autofocus>
<button>Log in</button>
</form>
<p>The token is in the file <code>dashboard-token</code> in the data directory. The dashboard’s log names that file.</p>`)
}

/** The page that asks for name and password. Its form goes to the address that the user asked for. */
export function namePage(problem: string): string {
  return page(`<p role="alert">${problem}</p>
<form method="post">
<label for="name">Name</label>
<input id="name" name="name" autocomplete="username" autocapitalize="none" required autofocus>
<label for="password">Password</label>
<input id="password" name="password" type="password" autocomplete="current-password" required>
<button>Log in</button>
</form>`)
}

/** The page shown to a visitor who is denied access. */
export function refusedPage(reason: string): string {
  return page(`<p role="alert">${reason}</p>`)
}

/** Login pages are self-contained, because scripts and other files are served only after a login. */
function page(content: string): string {
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Vivarium: log in</title>
<style>${style}</style>
</head>
<body>
<main>
<h1>Vivarium</h1>
${content}
</main>
</body>
</html>
`
}
