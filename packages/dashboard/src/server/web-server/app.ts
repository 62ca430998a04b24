import { prometheusText } from '@vivarium/platform'
import { bugsMetric, reportIfBug } from '@vivarium/platform/internal/base'
import { type Context, Hono, type MiddlewareHandler } from 'hono'
import { bodyLimit } from 'hono/body-limit'
import { except } from 'hono/combine'
import { compress } from 'hono/compress'
import { secureHeaders } from 'hono/secure-headers'
import { createApi, type Services } from '../api.ts'
import type { Exporter } from '../exporter.ts'
import { hasJsonBody } from '../http.ts'
import type { Broadcast } from '../live/broadcast.ts'
import { may, senderOf, visitOf } from '../users/permissions.ts'
import { noteChanges } from './change-log.ts'
import { type GuardOptions, guard } from './guard.ts'
import type { WebFiles } from './web-files.ts'

const maxBodyBytes = 4 * 1024 * 1024
const maxDiscardedBytes = 64 * 1024 * 1024

/** A file of records may have any size, because it is read as a stream. */
function isImport(c: Context): boolean {
  return /^\/api\/topics\/[^/]+\/import$/.test(c.req.path) && !hasJsonBody(c)
}

/** An answer before the end of the body would close the connection, and a slow sender would never see that answer. */
async function refuseLargeBody(c: Context): Promise<Response> {
  if (Number(c.req.header('content-length')) <= maxDiscardedBytes)
    await c.req.raw.body!.pipeTo(new WritableStream())
  return c.json(
    { error: 'Nothing was changed, because the request is larger than 4 MiB. Send less at a time.' },
    413,
  )
}

/** The HTTP side: the built page, the stream of live state, and the API. */
export function createApp(options: {
  guard: GuardOptions
  /** Middleware that authenticates requests and records their user. */
  logins: readonly MiddlewareHandler[]
  files: WebFiles
  broadcast: Broadcast
  exporter: Exporter
  services: Services
  /** Called with a line about each change. */
  onChange: (text: string) => void
}): Hono {
  const { files, broadcast, exporter, services, logins, onChange } = options
  const app = new Hono()
  app.use(
    secureHeaders({
      contentSecurityPolicy: {
        defaultSrc: ["'self'"],
        // Charts set sizes in style attributes.
        styleSrc: ["'self'", "'unsafe-inline'"],
        objectSrc: ["'none'"],
        frameAncestors: ["'none'"],
        baseUri: ["'none'"],
        formAction: ["'self'"],
      },
      strictTransportSecurity: false,
      // The login handler checks the Origin header of the login form. With the default referrer policy,
      // browsers would not send the form's origin.
      referrerPolicy: 'same-origin',
    }),
    except(isImport, bodyLimit({ maxSize: maxBodyBytes, onError: refuseLargeBody })),
  )
  app.use(noteChanges(onChange, senderOf))
  app.use(...logins)
  app.use(guard(options.guard))
  // Streaming responses are not compressed, because each part must reach the browser immediately.
  app.use('/api/*', compress())
  // Disable nginx's response buffering, which would delay streamed responses.
  app.use('/api/*', (c, next) => {
    c.header('x-accel-buffering', 'no')
    return next()
  })
  app.get('/api/live', may('read', 'see the cluster'), c => broadcast.serve(c))
  app.route('/api', createApi(services))
  app.all('/api/*', c =>
    c.json({ error: 'There is no such request. See docs/reference/dashboard-api.md.' }, 404),
  )
  app.get('/metrics', may('read', 'see the metrics'), compress(), async c => {
    try {
      const ofCluster = await exporter.text({
        allPartitions: c.req.query('partitions') === 'all',
        user: visitOf(c).user,
      })
      return c.text([ofCluster, ...prometheusText([bugsMetric], null)].join(''))
    } catch (error) {
      reportIfBug(error)
      return c.text(`The brokers do not answer: ${(error as Error).message}`, 503)
    }
  })
  app.get('/*', c => files.serve(c))
  return app
}
