import { createRequire } from 'node:module'
import { ConfigError } from '@vivarium/platform'
import {
  checkedPieces,
  MissingObjectError,
  md5Of,
  type ObjectContent,
  type ObjectStore,
} from './object-store.ts'
import { type S3Client, S3Request } from './s3-request.ts'

export interface S3Settings {
  readonly bucket: string
  /** null: from the standard AWS configuration. */
  readonly region: string | null
  /** Endpoint of an S3-compatible service; null: AWS. */
  readonly endpoint: string | null
  /** Path-style access: whether the bucket name goes in the path instead of the host name. */
  readonly usesPathStyle: boolean
  readonly storageClass: string | null
  /** null: from the standard AWS configuration. */
  readonly accessKey: { readonly id: string; readonly secret: string } | null
  /** Time without progress after which a request fails; default 30 seconds. */
  readonly timeoutMs?: number
}

/** The parts of the AWS SDK that this file uses. Users install the SDK only if they have a bucket. */
interface Sdk {
  readonly S3Client: new (options: object) => S3Client
  readonly PutObjectCommand: new (input: object) => object
  readonly GetObjectCommand: new (input: object) => object
  readonly DeleteObjectCommand: new (input: object) => object
  readonly ListObjectsV2Command: new (input: object) => object
}

/** One page of a bucket listing. */
interface Page {
  readonly Contents?: readonly { Key: string }[]
  readonly IsTruncated?: boolean
  readonly NextContinuationToken?: string
}

const sdkName = '@aws-sdk/client-s3'
const connectionTimeoutMs = 5_000
const defaultTimeoutMs = 30_000
const maxDownloads = 3
/** Compatible services usually ignore the region, but a signature must name a region. */
const fallbackRegion = 'us-east-1'
const silent = () => {}
const missing = new Set(['NoSuchKey', 'NotFound', 'InvalidRange'])

/** Stores objects in a bucket of S3 or an S3-compatible service. */
export class S3Store implements ObjectStore {
  readonly address: string
  readonly #sdk: Sdk
  readonly #client: S3Client
  readonly #settings: S3Settings

  private constructor(sdk: Sdk, settings: S3Settings) {
    const { bucket, region, endpoint, usesPathStyle, accessKey } = settings
    this.address = `s3://${bucket}`
    this.#sdk = sdk
    this.#settings = settings
    this.#client = new sdk.S3Client({
      forcePathStyle: usesPathStyle,
      // Compatible services may not know the SDK's newer checksums. All of them verify Content-MD5.
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
      // The SDK would also write errors to the console.
      logger: { debug: silent, info: silent, warn: silent, error: silent },
      requestHandler: { connectionTimeout: connectionTimeoutMs },
      ...(region !== null && { region }),
      ...(endpoint !== null && { endpoint }),
      ...(accessKey !== null && {
        credentials: { accessKeyId: accessKey.id, secretAccessKey: accessKey.secret },
      }),
    })
  }

  /** Loads the AWS SDK. Rejects with a ConfigError if it is not installed. */
  static async open(settings: S3Settings): Promise<S3Store> {
    const sdk = await loadSdk().catch(error => {
      if (error.code !== 'ERR_MODULE_NOT_FOUND' && error.code !== 'MODULE_NOT_FOUND') throw error
      throw new ConfigError({
        key: 'rsm.config.storage.s3.bucket.name',
        value: settings.bucket,
        problem: `needs the package ${sdkName}, which is not installed`,
        fix: `run npm install ${sdkName} where Vivarium is installed`,
      })
    })
    return new S3Store(sdk, settings)
  }

  /**
   * Opens a bucket with the credentials, region and endpoint of the standard AWS configuration: the
   * environment, and then the profile. Any endpoint other than AWS's own selects path-style access.
   * @internal
   */
  static async openConfigured(bucket: string, givenEndpoint: string | null): Promise<S3Store> {
    const settings = {
      bucket,
      region: null,
      endpoint: null,
      usesPathStyle: false,
      storageClass: null,
      accessKey: null,
    }
    const standard = await S3Store.open(settings)
    const { config } = standard.#client
    const endpoint =
      givenEndpoint ??
      (await config.serviceConfiguredEndpoint?.()) ??
      process.env.AWS_ENDPOINT_URL_S3 ??
      process.env.AWS_ENDPOINT_URL
    if (!endpoint) return standard
    const region = await config.region().catch((error: Error) => {
      if (!/region is missing/i.test(error.message)) throw error
      return process.env.AWS_DEFAULT_REGION || fallbackRegion
    })
    return S3Store.open({ ...settings, region, endpoint, usesPathStyle: true })
  }

  /** Rejects with an error that names the bucket, and includes the service's response. */
  async #request<Result>(run: (request: S3Request) => Promise<Result>): Promise<Result> {
    const request = new S3Request(this.#client, this.#settings.timeoutMs ?? defaultTimeoutMs)
    try {
      return await Promise.race([run(request), request.aborted])
    } catch (error) {
      // Frees the connection of a request whose body is incomplete.
      request.abort(error as Error)
      const { name, message, $metadata } = error as Error & { $metadata?: { httpStatusCode?: number } }
      const status = $metadata?.httpStatusCode
      const answer = status === undefined ? message : `the service returned ${status} ${name}: ${message}`
      throw new Error(`${this.address}: ${answer}`, { cause: error })
    } finally {
      request.end()
    }
  }

  async put(name: string, content: ObjectContent): Promise<void> {
    const { bucket, storageClass } = this.#settings
    const input = {
      Bucket: bucket,
      Key: name,
      // The service rejects an object that ends early, or is corrupted in transit.
      ContentLength: content.sizeBytes,
      ContentMD5: (await md5Of(content)).toString('base64'),
      ...(storageClass !== null && { StorageClass: storageClass }),
    }
    await this.#request(request => {
      const Body = request.body(checkedPieces(content))
      return request.send(new this.#sdk.PutObjectCommand({ ...input, Body }))
    })
  }

  async get(name: string, position: number, length: number): Promise<Buffer> {
    for (let downloads = 1; ; downloads++) {
      try {
        return await this.#download(name, position, length)
      } catch (error) {
        // Retry here if the connection broke during the response body, because the AWS SDK does not retry
        // once the response headers have arrived.
        if (!((error as Error).cause instanceof BrokenBodyError) || downloads === maxDownloads) throw error
      }
    }
  }

  async #download(name: string, position: number, length: number): Promise<Buffer> {
    const Range = `bytes=${position}-${position + length - 1}`
    const command = new this.#sdk.GetObjectCommand({ Bucket: this.#settings.bucket, Key: name, Range })
    const read = async (request: S3Request) => {
      const { Body } = await request.send<{ Body: AsyncIterable<Buffer> }>(command)
      const pieces: Buffer[] = []
      let sizeBytes = 0
      for await (const piece of piecesOf(Body, name)) {
        request.noteProgress()
        sizeBytes += piece.length
        if (sizeBytes > length) throw new Error(`${name} is longer than the ${length} bytes asked for`)
        pieces.push(piece)
      }
      return Buffer.concat(pieces)
    }
    const bytes = await this.#request(read).catch((error: Error & { cause: Error }) => {
      const { cause } = error
      throw missing.has(cause.name) ? new MissingObjectError(this.address, name, { cause }) : error
    })
    if (bytes.length === 0) throw new MissingObjectError(this.address, name)
    return bytes
  }

  async remove(names: readonly string[]): Promise<void> {
    // Not all compatible services can delete several objects with one request.
    const remove = (Key: string) =>
      this.#request(request =>
        request.send(new this.#sdk.DeleteObjectCommand({ Bucket: this.#settings.bucket, Key })),
      )
    await Promise.all(names.map(remove))
  }

  async list(prefix: string): Promise<string[]> {
    const found: string[] = []
    const usedTokens = new Set<string>()
    let ContinuationToken: string | undefined
    do {
      const input = { Bucket: this.#settings.bucket, Prefix: prefix, ContinuationToken }
      const page = await this.#request(request =>
        request.send<Page>(new this.#sdk.ListObjectsV2Command(input)),
      )
      for (const { Key } of page.Contents ?? []) found.push(Key)
      ContinuationToken = page.IsTruncated === false ? undefined : page.NextContinuationToken || undefined
      // Never return a partial listing as if it were complete. Callers delete every object that no listed
      // object refers to, so a partial listing would make them delete objects that are still in use.
      if (ContinuationToken === undefined ? page.IsTruncated : usedTokens.has(ContinuationToken))
        throw new Error(
          `${this.address}: the listing of "${prefix}" is truncated, but has no new continuation token. Fix: use a service that supports ListObjectsV2`,
        )
      if (ContinuationToken !== undefined) usedTokens.add(ContinuationToken)
    } while (ContinuationToken !== undefined)
    return found
  }
}

/** The connection broke while the body of a response was arriving. */
class BrokenBodyError extends Error {}

async function* piecesOf(body: AsyncIterable<Buffer>, name: string): AsyncGenerator<Buffer> {
  try {
    yield* body
  } catch (cause) {
    throw new BrokenBodyError(`the download of ${name} broke off: ${(cause as Error).message}`, { cause })
  }
}

async function loadSdk(): Promise<Sdk> {
  try {
    return await import(sdkName)
  } catch (error) {
    // The single executable can import only what it contains, but it can load packages from its directory.
    if ((error as NodeJS.ErrnoException).code !== 'ERR_UNKNOWN_BUILTIN_MODULE') throw error
    return createRequire(process.execPath)(sdkName)
  }
}
