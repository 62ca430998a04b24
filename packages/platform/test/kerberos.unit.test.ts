import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseJaas, readJvmFlags } from '../src/index.ts'
import { renewalDelayMs } from '../src/kerberos/renewal.ts'
import {
  kerberosOptionsProblem,
  parseAuthToLocal,
  parsePrincipal,
  readKafkaKerberos,
  readKerberosOptions,
} from '../src/node/internal.ts'

test('the first auth_to_local rule that applies gives the short name', () => {
  const cases: [rules: string, principal: string, name: string | null][] = [
    ['DEFAULT', 'anna@A.COM', 'anna'],
    ['DEFAULT', 'kafka/k1.a.com@A.COM', 'kafka'],
    ['DEFAULT', 'anna@B.COM', null],
    ['RULE:[1:$1@$0](.*@B\\.COM)s/@.*// DEFAULT', 'anna@B.COM', 'anna'],
    ['RULE:[1:$1@$0](.*@\\QB.COM\\E$)s/@\\QB.COM\\E$//', 'anna@B.COM', 'anna'],
    ['RULE:[1:$1@$0](.*@\\QB.COM\\E$)s/@.*//', 'anna@BxCOM', null],
    ['RULE:[2:$1@$0](nn@A.COM)s/.*/hdfs/\nDEFAULT', 'nn/h1@A.COM', 'hdfs'],
    ['RULE:[2:$1](nn)s/.*/hdfs/ DEFAULT', 'nnn/h1@A.COM', 'nnn'],
    ['RULE:[1:$1](App\\..*)s/App\\.(.*)/$1/g/L', 'App.Billing@B.COM', 'billing'],
    ['RULE:[2:$2]/U', 'a/b@B.COM', 'B'],
    ['RULE:[1:$1]s/n/<$0>/g', 'anna@B.COM', 'a<n><n>a'],
    ['RULE:[1:$1@$0] DEFAULT', 'anna@A.COM', null],
  ]
  for (const [rules, principal, name] of cases)
    assert.equal(
      parseAuthToLocal(rules)(parsePrincipal(principal)!, 'A.COM'),
      name,
      `${rules} for ${principal}`,
    )
})

test('a rule that would not work as in Java is refused', () => {
  assert.throws(() => parseAuthToLocal('DEFAULT RULE:1'), /has "RULE:1" where DEFAULT or/)
  assert.throws(() => parseAuthToLocal('RULE:[1:$2]'), /refers to \$2/)
  assert.throws(() => parseAuthToLocal('RULE:[1:$1]([)'), /regular expression \[, which is invalid/)
  assert.throws(() => parseAuthToLocal('RULE:[1:$1](\\w++)'), /possessive quantifier/)
})

const read = (options: string, flags = '', role: 'initiator' | 'acceptor' = 'initiator') =>
  readKerberosOptions(
    parseJaas(`com.sun.security.auth.module.Krb5LoginModule required ${options};`),
    readJvmFlags({ KAFKA_OPTS: flags }, ['KAFKA_OPTS']).properties,
    { key: 'section Client' },
    role,
  )

test('a Krb5LoginModule names a keytab or a ticket cache, and a flag names krb5.conf', () => {
  assert.deepEqual(
    read('useKeyTab=TRUE keyTab="file:///a.keytab" principal="a/_HOST"', '-Djava.security.krb5.conf=/k'),
    {
      principal: 'a/_HOST',
      keytab: '/a.keytab',
      krb5Conf: '/k',
    },
  )
  assert.deepEqual(read('useTicketCache=true keyTab="/unused" serviceName=kafka'), {
    ticketCache: true,
    serviceName: 'kafka',
  })
  assert.throws(() => read('useKeyTab=true'), /section Client has a keytab but no principal/)
  assert.throws(() => read('useTicketCache=true', '', 'acceptor'), /has no keytab/)
  assert.throws(
    () => read('useTicketCache=true', '-Djava.security.krb5.kdc=k'),
    /krb5.kdc=k cannot be passed.*krb5\.conf/,
  )
})

test('invalid options are named', () => {
  assert.match(kerberosOptionsProblem({ keyTab: '/a' } as object)!, /has no option keyTab/)
  assert.match(kerberosOptionsProblem({ keytab: '/a' })!, /needs a principal/)
  assert.equal(kerberosOptionsProblem({}), null)
  assert.throws(() => readKafkaKerberos(() => 'soon'), /window.factor=soon is not a number/)
})

test('a ticket is renewed after most of its lifetime, and always before it expires', () => {
  assert.equal(renewalDelayMs({}, 1_000_000, 0), 800_000)
  assert.equal(Math.round(renewalDelayMs({}, 1_000_000, 1)), 850_000)
  assert.equal(renewalDelayMs({ renewWindowFactor: 0.01 }, 1_000_000, 0), 60_000)
  assert.equal(renewalDelayMs({}, 60_000, 0), 48_000)
})

test('a rule that only JavaScript accepts is refused, with its cause', () => {
  assert.throws(() => parseAuthToLocal('RULE:[1:$1](\\jo\\Q.\\Ee)'), /it has \\j/)
  assert.throws(() => parseAuthToLocal('RULE:[1:$1]s/.+/$&/'), /the replacement \$&/)
  assert.throws(() => parseAuthToLocal('RULE:[1:$1](\\p{javaLowerCase}+)'), /is not supported/)
})
