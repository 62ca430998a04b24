import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Disk, parseProperties } from '@vivarium/platform'
import { parseConfiguration } from '../src/members/configuration.ts'
import { ConfigurationFiles } from '../src/members/configuration-files.ts'

for (const path of ['/etc/zoo.cfg', 'C:\\zookeeper\\conf\\zoo.cfg', 'C:\\Users\\Łukasz\\zoo.cfg'])
  test(`after a reconfiguration, ${path} refers to its dynamic file and has no members`, async () => {
    const member = 'server.1=a:2888:3888'
    const text = `# Jürgen\r\ndataDir=C:\\\\data\\\\\r\n${member}\r\n4lw.commands.whitelist=ruok,\\\r\n  srvr\r\n`
    const files = new Map<string, Buffer>([[path, Buffer.from(text, 'latin1')]])
    const disk = {
      readFile: async (name: string) => files.get(name),
      stat: async () => null,
      replaceFile: async (name: string, content: Buffer) => void files.set(name, content),
    } as unknown as Disk
    const configuration = parseConfiguration(`${member}\nversion=100000000`, 'the test')
    for (const _ of ['first', 'second'])
      await new ConfigurationFiles(disk, path, 1n).activate(configuration, false)
    const values = Array.from(parseProperties(files.get(path)!, 'zoo.cfg'), ([key, { value }]) => [
      key,
      value,
    ])
    assert.deepEqual(Object.fromEntries(values), {
      dataDir: 'C:\\data\\',
      '4lw.commands.whitelist': 'ruok,srvr',
      dynamicConfigFile: `${path}.dynamic.100000000`,
    })
  })
