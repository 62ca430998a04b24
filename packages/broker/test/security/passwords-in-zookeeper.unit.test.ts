import assert from 'node:assert/strict'
import { test } from 'node:test'
import { nodeRandom } from '@vivarium/platform/node'
import { decodePassword, encodePassword, passwordCiphers } from '../../src/settings/password-encoder.ts'

/** Written by Apache's broker 3.9.1 with this secret. */
const secret = 's3cret with ümlaut'
const recorded = [
  'initializationVector:1e5VpolZQn47U/H7aIs6Sg==,keyLength:128,salt:NFOdRLgcYI/Wm1v8MBGzfiOTdM/QDbneEUvUifpZ95+86dcUm7uJu47YvlLUne8oVcTssj8qZAp9CziiZLv1uo/pnHWwlTWCbfejzOZa1gpg8uRxNc20SRHG757OHh7qUrzWKvw9EM9G+dw8zpSF8IyqKNFxf7twX5huzj3WzqhcSA42xK5fybLQw1x90dtnvegNUkiV9KS3PA9reokTLlCfgMhff4nZjG3Ah1nGvvmoXGaOfoFD9Pmuk+6wOPmnd4qBXEE9z0y6AoThAa8CPSU2BOwQuv/uh3ICN2xvaBbNGBuIoRr1uXRJub7F7Hh20IdQG24KGj3jy7LdDiIYxQ==,keyFactoryAlgorithm:PBKDF2WithHmacSHA512,cipherAlgorithm:AES/CBC/PKCS5Padding,iterations:4096,passwordLength:12,encryptedPassword:Pj/sh5jXtDu2/6h41CI+lA==',
  'initializationVector:7zCSYgDgESfSyadG,keyLength:128,salt:RW8CsQvuFhzzczWdoWHenfDrJ9jfCX3zDIwTHzywqQcAFPC+IS75WZER5GOZiNaaxjafNe53ls7BkQaVbIEVQvo4vFXdI+NdfSuirl18vn6wgV8MZY7gZWsuTydmmgvfqahZNAxJu96eniDO0HoqCvB/93WZQHfsaAhczOzf9MQQdg1WzG28pFf5RRLs+HiKRqjotNrm9qeRHH0GHNI3RBhVhYtZQipRRVWBufbxfw6gDbg7vyCH/UGJY60S+YfUZFXrYxALJrmRl4iR1IjsrAJFvVEjmo5bD+qVEHAvBFU0IapLJOBjgPkjQfzAlK4+SzgDc8kHJQxlelvUwBV63w==,keyFactoryAlgorithm:PBKDF2WithHmacSHA512,cipherAlgorithm:AES/GCM/NoPadding,authenticationTagLength:128,iterations:4096,passwordLength:12,encryptedPassword:fXvTG2mIA7rIxXwuQfjs9oUJtMA8U/1wgSq+nU4=',
]

test('passwords that Apache’s brokers encrypted are readable', () => {
  for (const text of recorded) assert.equal(decodePassword(text, secret), 'pä55,word:=x')
})

test('a password is readable only with the secret it was encrypted with', () => {
  for (const cipher of passwordCiphers) {
    const encryption = { secret, keyFactory: 'PBKDF2WithHmacSHA256', cipher, keyBits: 256, iterations: 1024 }
    const text = encodePassword('tea', encryption, nodeRandom)
    assert.equal(decodePassword(text, secret), 'tea')
    assert.throws(() => decodePassword(text, 'another'), /was encrypted with another secret/)
  }
  assert.throws(() => decodePassword('tea', secret), /is not encrypted/)
})
