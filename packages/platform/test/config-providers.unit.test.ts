// biome-ignore-all lint/suspicious/noTemplateCurlyInString: references to config providers look like templates.
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { conceal } from '../src/conceal.ts'
import { resolveReferences } from '../src/config-providers.ts'
import { jvmVariables, readJvmFlags } from '../src/jvm-flags.ts'
import { refuseDisallowedModule, refuseDisallowedUrls } from '../src/login-restrictions.ts'
import { nodeDisk } from '../src/node/index.ts'
import { formatProperties, parseProperties } from '../src/properties.ts'

const folder = mkdtempSync(join(tmpdir(), 'providers-'))
after(() => rmSync(folder, { recursive: true }))
const secrets = join(folder, 'secrets')
writeFileSync(secrets, '\uFEFFbilling=pä$&ss\r\nnested=${env:RACK}\r\n')
writeFileSync(join(folder, 'token'), 'first,second')

const flagsOf = (EXTRA_ARGS: string) => readJvmFlags({ EXTRA_ARGS }, jvmVariables.broker).properties

function resolved(value: string, more: Record<string, string> = {}, flags = '') {
  const text = formatProperties({
    'config.providers': 'file, dir,env,vault,bare',
    'config.providers.file.class': 'org.apache.kafka.common.config.provider.FileConfigProvider',
    'config.providers.dir.class': 'org.apache.kafka.common.config.provider.DirectoryConfigProvider',
    'config.providers.env.class': 'org.apache.kafka.common.config.provider.EnvVarConfigProvider',
    'config.providers.vault.class': 'com.example.Vault',
    'some.key': value,
    ...more,
  })
  const sources = { disk: nodeDisk, environment: { RACK: 'zone-a' }, jvmFlags: flagsOf(flags) }
  return resolveReferences(parseProperties(text, 'server.properties'), sources)
}
const textOf = async (...args: Parameters<typeof resolved>) =>
  (await resolved(...args)).get('some.key')!.value

test('the three providers replace their references, and other text stays', async () => {
  assert.equal(
    await textOf(`\${file:${secrets}:billing} \${dir:${folder}:token} \${env:RACK}`),
    'pä$&ss first,second zone-a',
  )
  assert.equal(await textOf(`\${file:${secrets}:nested}`), '${env:RACK}')
  for (const text of ['${other:RACK}', '${env}', '${env:RACK']) assert.equal(await textOf(text), text)
  assert.equal(await textOf('${env:RACK}', { 'config.providers': '' }), '${env:RACK}')
})

test('a reference without a value is refused, instead of becoming the value', async () => {
  await assert.rejects(
    textOf('${vault:a:b}'),
    /server\.properties:6: some\.key .*com\.example\.Vault is Java code/,
  )
  await assert.rejects(textOf('${bare:a}'), /config\.providers\.bare\.class is missing/)
  await assert.rejects(textOf('${env:ABSENT}'), /ABSENT is not set/)
  await assert.rejects(textOf(`\${file:${secrets}:absent}`), /has no key absent/)
  await assert.rejects(textOf(`\${dir:${folder}:absent}`), /does not exist/)
})

test('allow-lists limit the paths, the variables and the classes', async () => {
  const token = `\${dir:${folder}:token}`
  const paths = (list: string) => ({ 'config.providers.dir.param.allowed.paths': list })
  assert.equal(await textOf(token, paths(`${folder}-other,${folder}`)), 'first,second')
  await assert.rejects(textOf(token, paths(folder.slice(0, -1))), /outside allowed\.paths/)
  await assert.rejects(
    textOf(`\${dir:${folder}/sub/..:token}`, paths(`${folder}/sub`)),
    /outside allowed\.paths/,
  )
  await assert.rejects(textOf(`\${dir:${folder}/sub:../token}`), /not the name of a file/)
  const pattern = (text: string) => ({ 'config.providers.env.param.allowlist.pattern': text })
  assert.equal(await textOf('${env:RACK}', pattern('RA.*')), 'zone-a')
  await assert.rejects(textOf('${env:RACK}', pattern('RA|CK')), /does not match/)
  await assert.rejects(
    textOf(token, {}, '-Dorg.apache.kafka.automatic.config.providers=none'),
    /does not allow/,
  )
})

test('a symbolic link is refused only if it leads out of allowed.paths', async () => {
  // Kubernetes mounts a secret like this.
  const mount = join(folder, 'mount')
  mkdirSync(join(mount, '..version'), { recursive: true })
  writeFileSync(join(mount, '..version', 'inner'), 'key=value')
  symlinkSync('..version', join(mount, '..data'))
  symlinkSync(join('..data', 'inner'), join(mount, 'inner'))
  symlinkSync(secrets, join(mount, 'outer'))
  symlinkSync(folder, join(mount, 'parent'))
  const alias = join(folder, 'alias')
  symlinkSync(mount, alias)
  const read = (reference: string, allowed: string) =>
    textOf(`\${${reference}}`, {
      [`config.providers.${reference.split(':')[0]}.param.allowed.paths`]: allowed,
    })
  for (const root of [mount, alias])
    for (const reference of [`file:${root}/inner:key`, `dir:${root}:inner`])
      assert.match(await read(reference, `${folder}/absent,${root}`), /value/)
  for (const reference of [
    `file:${mount}/outer:billing`,
    `dir:${mount}:outer`,
    `dir:${mount}/parent:secrets`,
  ]) {
    await assert.rejects(read(reference, mount), ({ message }: Error) =>
      message.includes(`allowed.paths, to ${realpathSync(secrets)}. Fix: remove the link`),
    )
    for (const allowed of ['', `${mount},${secrets}`]) assert.notEqual(await read(reference, allowed), '')
  }
})

test('a message about a setting shows the reference instead of the value or a part of it', async () => {
  const token = `\${dir:${folder}:token}`
  const properties = await resolved(token)
  assert.equal(
    conceal('some.key=first,second contains first', properties),
    `some.key=${token} contains ${token}`,
  )
  assert.equal(conceal('the first broker', properties), 'the first broker')
})

test('system properties restrict login modules and OAuth endpoints', () => {
  const flags = flagsOf(
    '-Dorg.apache.kafka.disallowed.login.modules=a.PlainLoginModule -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=https://a',
  )
  refuseDisallowedModule('ScramLoginModule', flags)
  assert.throws(() => refuseDisallowedModule('PlainLoginModule', flags), /forbids PlainLoginModule/)
  const allowing = new Map([
    ...flags,
    ...flagsOf('-Dorg.apache.kafka.allowed.login.modules=a.PlainLoginModule'),
  ])
  refuseDisallowedModule('PlainLoginModule', allowing)
  assert.throws(
    () => refuseDisallowedModule('ScramLoginModule', allowing),
    /kafka\.allowed.*forbids ScramLoginModule/,
  )
  const check = (url: string) =>
    refuseDisallowedUrls(parseProperties(`sasl.oauthbearer.token.endpoint.url=${url}`, 'file'), flags)
  check('https://a')
  assert.throws(() => check('https://b'), /is not allowed/)
})

test('the line break at the end of a file is not part of the secret', async () => {
  for (const ending of ['\n', '\r\n']) {
    writeFileSync(join(folder, 'saved'), `\uFEFFone\ntwo${ending}`)
    assert.equal(await textOf(`password="\${dir:${folder}:saved}";`), 'password="one\ntwo";')
  }
})

test('all references to a file see one version of it', async t => {
  const readFile = t.mock.method(nodeDisk, 'readFile')
  await resolved(`\${file:${secrets}:billing}`, { 'other.key': `\${file:${secrets}:nested}` })
  assert.equal(readFile.mock.callCount(), 1)
})
