// Ordinary and unusual texts of each syntax that Java interprets, with our reading of them.
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Java's replacements have this form
import { AclSet } from '../../../../packages/broker/src/security/acls/acl-set.ts'
import { parsePrincipalMapping } from '../../../../packages/broker/src/security/principal-mapping.ts'
import { checkSettings } from '../../../../packages/broker/src/settings.ts'
import { commitPrinter } from '../../../../packages/cli/src/commands/apache/kafka-console-consumer/commit-printer.ts'
import { doubleText, floatText } from '../../../../packages/cli/src/kafka-tools/java-numbers.ts'
import { parseDateTime, parseDuration } from '../../../../packages/cli/src/kafka-tools/offset-reset.ts'
import { topicFilter } from '../../../../packages/cli/src/kafka-tools/topic-names.ts'
import { printed } from '../../../../packages/cli/test/printed.ts'
import {
  encodeStored,
  offsetCommitKey,
  offsetCommitValue,
} from '../../../../packages/kafka-protocol/src/index.ts'
import { config, parseProperties, readConfig } from '../../../../packages/platform/src/index.ts'
import { javaPattern } from '../../../../packages/platform/src/java/pattern.ts'
import { parseAuthToLocal, parsePrincipal } from '../../../../packages/platform/src/kerberos/principals.ts'
import { Chance } from '../../../../packages/simulator/src/index.ts'
import { parseConnectString } from '../../../../packages/zookeeper-client/src/host-list.ts'
import { isAllowed, storableAcl } from '../../../../packages/zookeeper-server/src/access/acl.ts'
import { parsePeer } from '../../../../packages/zookeeper-server/src/members/configuration.ts'
import { keys } from '../../../../packages/zookeeper-server/src/settings-keys.ts'

export interface Syntax {
  /** Each case is a text, and what the text is applied to. */
  cases: string[][]
  /** Returns the meaning in the form of Interpreter.java, or throws. `inJava` is the answer of that program. */
  ours(text: string, more: string[], inJava: unknown): unknown
  /** Matches our errors for texts that Java accepts, but that we deliberately refuse. */
  mayRefuse?: RegExp
}

const chance = new Chance(1)
const words = (text: string) => text.trim().split(/\s+/)
const each = (texts: readonly string[], ...more: string[]) => texts.map(text => [text, ...more])
const pairs = (texts: readonly string[], others: readonly string[]) =>
  others.flatMap(other => each(texts, other))
const drawn = (count: number, maxPieces: number, pieces: readonly string[]) =>
  Array.from({ length: count }, () =>
    Array.from({ length: chance.between(1, maxPieces) }, () => chance.pick(pieces)).join(''),
  )
const given = (values: Record<string, string>) =>
  new Map(Object.entries(values).map(([key, value]) => [key, { value, where: 'file:1' }]))

const about = ''
const types = {
  boolean: config.boolean({ default: false, about }),
  int: config.int({ default: 0, about }),
  long: config.long({ default: 0, about }),
  double: config.double({ default: 0, about }),
  list: config.list({ default: [], about }),
}

const patternPieces = words(String.raw`
  a b A ö Ö 1 , = - _ . . * + ? *? {2} {1,2} | ( ) (a) (?:b|1) (?<n>a) (?=a) (?<!b) ^ $ ] } & # / @ [ [^ [a-z] [^,] [A-Za-z0-9.-_]
  [\w-.] [a-z&&[^b]] [a[1-9]] []a] && \, \= \- \. \/ \@ \_ \\ \d \D \w \W \s \S \h \v \R \A \z \Z \Qa.\E \x41 \u0061 \0141 \t \e (?<k>a)\k<k>
  \p{Alpha} \p{Lower} \P{Alnum} \p{Punct} \p{L} \pL \p{Lu} \p{IsAlphabetic} \p{IsLatin} (?i) (?i) (?-i) (?i:a) (?iu) (?s) ++ (?>a)
`)
const subjects = ['CN=app,OU=Ops,O=Example', 'cn=Jörg Ö,ou=a-b', 'CN=a.b@c/d', 'CN=x\\, y,O=1']
const addresses = ['10.1.2.3', '10.1.3.3', '127.0.0.1', '8.0.0.1']
const commitOf = (version: number, leaderEpoch: number) =>
  [
    encodeStored(offsetCommitKey, 1, { group: 'g', topic: 't', partition: 1 }),
    encodeStored(offsetCommitValue, version, {
      offset: 5,
      leaderEpoch,
      metadata: 'ö',
      commitTimestamp: 7,
      expireTimestamp: 9,
    }),
  ].map(bytes => bytes.toString('hex'))

export const syntaxes: Readonly<Record<string, Syntax>> = {
  properties: {
    cases: each(drawn(3000, 12, [...'ab=: \t\f\n\n\r\\\\#!ö"\u00a0', '\r\n', '\\\n', '\\u0041', '\\t'])),
    ours: text =>
      [...parseProperties(text, 'file')]
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .flatMap(([key, { value }]) => (key === '' ? [] : [[key, value]])),
  },
  value: {
    cases: pairs(
      [
        ...words('true TRUE False yes 0 -0 +5 007 0x10 1e3 1E-2 .5 5. 0.5d 0.5F 1_000 2147483648 a,b'),
        ' 1 ',
        'a , b',
        '',
      ],
      Object.keys(types),
    ),
    ours: (text, [type]) => readConfig({ key: types[type as 'int'] }, given({ key: text })).values.key,
  },
  property: {
    cases: each(words('1048575 0xfffff 0XFFFFF #fffff +4096000')),
    ours: text => keys['jute.maxbuffer'].parse(text),
  },
  pattern: {
    cases: each(
      drawn(8000, 5, patternPieces),
      ...['', 'a', 'Ab1', 'aab,b=1', 'öÖ', 'a.-_ \t\u00a0', 'b\n', ']}&#/@\\'],
    ),
    ours: (text, inputs) => inputs.map(input => input.replace(javaPattern(text), '<$&>')),
    // A quantifier after another quantifier, or after nothing, is a mistake that Java overlooks.
    mayRefuse: /possessive|the group \(\?>|back reference|&& lacks|Nothing to repeat|beyond ASCII/,
  },
  topics: {
    cases: each(
      words(
        String.raw`a.* a\-b a\_b a\.b (?i)A-B \Qa.b\E [\w-.]+ \p{Alpha}+ a-b,ab 'ab' ^(?!a-).* [a-z&&[^b]]+`,
      ),
      ...['a-b', 'a_b', 'a.b', 'ab', 'a'],
    ),
    ours: (text, names) => names.filter(topicFilter(text, false)),
  },
  mapping: {
    cases: pairs(
      [
        ...words(String.raw`
          DEFAULT RULE:^CN=(.*?),OU=.*$/$1/ RULE:^CN=(.*?),.*$/$1/U,DEFAULT RULE:(?i)^cn=([^,]*).*$/$1/L RULE:^CN\=([^\,]+)\,.*/$1/
          RULE:^.*[Cc][Nn]=([a-zA-Z0-9.-_@]*).*$/$1/L RULE:CN=(\p{Alpha}+).*/$1/ RULE:.*/all/ RULE:(.*)/x$1/ RULE:CN=(.*?)/$1!/
          RULE:^CN=(.*)\/(.*)$/$1\/$2/ RULE:^(.*)$/$0/ RULE:^(.*)$/$2\$$10/ RULE:^(.*)$/a\@b/ RULE:^CN=(.*)$/$1/l RULE:^CN=(.*)$/$1/Lx,DEFAULT
          DEFAULT, ,DEFAULT RULE:^x$/y/,,DEFAULT RULE:^CN=(.*)$/$1,DEFAULT RULE:^CN=(.*)$// RULE:\ACN=(\w+).*\z/$1/
        `),
        'RULE:^CN=(?<name>[^,]*).*$/${name}/',
        ' RULE:^x$/y/ ,\n DEFAULT ',
      ],
      subjects,
    ),
    ours: (text, [subject]) => parsePrincipalMapping(text)(subject!) ?? 'unmatched',
  },
  kerberos: {
    cases: pairs(
      words(String.raw`
        DEFAULT RULE:[1:$1] RULE:[2:$1]/L RULE:[1:$1]/U RULE:[1:$1@$0](.*@EXAMPLE\.COM)s/@.*// RULE:[2:$1@$0](.*@\QEXAMPLE.COM\E)s/@.*//L
        RULE:[1:$1](\p{Alpha}+)s/a/b/g RULE:[1:$1]s/(?i)A/x/g RULE:[1:$1]s/(.)(.)/$2$1/ RULE:[2:$1-$2]s/\..*\z// RULE:[1:$1]s/n/\$$0/
        RULE:[1:$1]([a-z&&[^x]]+) RULE:[1:$1@$0] RULE:[1:$1]s/.*/x/g RULE:[:$1] RULE:[1:$1](\w++)
      `),
      ['anna@EXAMPLE.COM', 'Anna@OTHER.COM', 'kafka/a.example.com@EXAMPLE.COM'],
    ),
    ours: (text, [name]) => parseAuthToLocal(text)(parsePrincipal(name!)!, 'EXAMPLE.COM') ?? 'unmatched',
    mayRefuse: /is not supported/,
  },
  listeners: {
    cases: pairs(
      words(`
        PLAINTEXT://:9092 plaintext://a_b.c:09092 PLAINTEXT://[::1]:1 PLAINTEXT://::1:1 PLAINTEXT://[fe80::1%eth0]:1 PLAINTEXT://a:1,
        PLAINTEXT://a:1,my-net://b:2 PLAINTEXT://127.0.0.1:1,MY-NET://[::1]:1 PLAINTEXT://a:0
      `),
      ['PLAINTEXT:PLAINTEXT,MY-NET:SSL', 'plaintext : plaintext , my-net:sasl_ssl,'],
    ),
    ours: (listeners, [map]) =>
      checkSettings(
        'file',
        given({ 'zookeeper.connect': '127.0.0.1:1', listeners, 'listener.security.protocol.map': map! }),
      ).listeners.map(({ name, securityProtocol, host, port }) => [name, securityProtocol, host, port]),
  },
  member: {
    cases: each([
      ...words(`
        127.0.0.1:1:2 127.0.0.1:1:2:observer 127.0.0.1:1:2:PARTICIPANT;3 127.0.0.1:1:2;0.0.0.0:3 [::1]:1:2;[::1]:3 127.0.0.1:1:2;
        127.0.0.1:1:2: 127.0.0.1:01:2 127.0.0.1:1:2:Observer;[::]:3
      `),
      '127.0.0.1:1:2; 3',
    ]),
    ours(value) {
      const { endpoints, isObserver, client } = parsePeer('server.1', { value, where: 'file:1' })
      const { quorumPort, electionPort } = endpoints[0]!
      return [quorumPort, electionPort, isObserver ? 'observer' : 'participant', client?.port ?? -1]
    },
  },
  ensemble: {
    cases: each([...words('a a:1,b:2/x a:1/ a:1,,b/x/y [::1]:1 [::1] a:1, a_b:01 a:1/x,b:2/x'), 'a:1 , b:2']),
    ours(text) {
      const { hosts, chroot } = parseConnectString(text)
      return [hosts.map(({ host, port }) => [host, port]), chroot]
    },
  },
  ip: {
    cases: each(
      words(
        '10.1.2.3 10.1.2.0/24 10.1.2.9/23 0.0.0.0/0 010.001.002.003 10.1.2.3/032 10.1.2.3/+8 10.1.2 10.1.2.3/33',
      ),
      ...addresses,
    ),
    ours(id, hosts) {
      const acl = storableAcl([{ perms: 1, id: { scheme: 'ip', id } }], [], { hasSasl: false })
      return acl && hosts.filter(host => isAllowed(acl, 1, [{ scheme: 'ip', id: host }], null))
    },
  },
  address: {
    cases: each(words('127.0.0.1 ::1 fd00::2 2001:db8::a:0:0:1 2001:db8:1:2:3:4:5:6 fd00::')),
    // An ACL that names the address as Java writes it must apply to that client.
    ours(host, _, inJava) {
      const acls = new AclSet()
      const access = { principal: 'User:a', operation: 'Read', type: 'Topic', name: 't' } as const
      acls.set({ ...access, patternType: 'Literal' }, [
        { ...access, host: String(inJava), permissionType: 'Allow' },
      ])
      return acls.isAllowed({ ...access, host }) ? inJava : host
    },
  },
  duration: {
    cases: each(words('PT1H P1DT2H3M4.5S pt5m P2D PT0,5S PT1.S +PT1H -PT1H PT-1H PT1H-30M P+1D P1W PT')),
    ours: parseDuration,
    mayRefuse: /[-+,]|\.S/,
  },
  time: {
    cases: each(
      words('.000 .123Z .000+01 .000+0100 .000-01:30 .5 .123456').flatMap(end => [
        `2026-03-01T12:30:45${end}`,
        `2026-3-1T2:3:4${end}`,
      ]),
    ),
    ours: parseDateTime,
    // Java reads `.5` as 5 ms, and `.123456` as two minutes.
    mayRefuse: /is not of the form/,
  },
  number: {
    cases: each(
      words('0 -0 8 8.2 -0.1 0.001 0.00099 9999999 1e7 123456.789 1e21 1.5e-10 3.4e38 NaN -Infinity'),
    ),
    ours: text => [doubleText(Number(text)), floatText(Math.fround(Number(text)))],
  },
  commit: {
    cases: [commitOf(0, -1), commitOf(1, -1), commitOf(2, -1), commitOf(3, -1), commitOf(3, 4)],
    ours(key, [value]) {
      return String(
        printed(commitPrinter, { key: Buffer.from(key, 'hex'), value: Buffer.from(value!, 'hex') }),
      )
    },
  },
}
