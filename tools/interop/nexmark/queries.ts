// The queries of Nexmark, an online auction, with the parameters of Apache Beam's version. `answers.ts` has the
// same queries in SQL.
import {
  type App,
  app,
  hopping,
  json,
  mean,
  type Stream,
  session,
  top,
  topic,
  tumbling,
  within,
} from '@vivarium/streams'

interface Person {
  id: number
  name: string
  city: string
  state: string
  dateTime: number
}

interface Auction {
  id: number
  seller: number
  category: number
  reserve: number
  dateTime: number
  expires: number
}

interface Bid {
  auction: number
  bidder: number
  price: number
  dateTime: number
}

// Persons and auctions are keyed by their id, and bids by their bidder.
const persons = topic('person', { value: json<Person>() })
const auctions = topic('auction', { value: json<Auction>() })
const bids = topic('bid', { value: json<Bid>() })

/** The generator shuffles events by less than this. */
const grace = '1s'
const final = { grace, emit: 'close' } as const
const withTies = true

export const queries = {
  /** Pass-through. */
  0: site => site.stream(bids).mapValues(briefBid),

  /** Currency conversion. */
  1: site =>
    site.stream(bids).mapValues(bid => ({ ...briefBid(bid), price: Math.floor((bid.price * 89) / 100) })),

  /** The bids on selected auctions. */
  2: site =>
    site
      .stream(bids)
      .filter(({ auction }) => auction % 123 === 0)
      .mapValues(({ auction, price }) => ({ auction, price })),

  /** The sellers of one category in three states. */
  3: site => {
    const locals = site.stream(persons).filter(({ state }) => ['OR', 'ID', 'CA'].includes(state))
    return site
      .stream(auctions)
      .filter(({ category }) => category === 10)
      .keyBy(({ seller }) => `${seller}`)
      .join('local', locals, within('10m', { grace }), ({ id }, { name, city, state }) => ({
        name,
        city,
        state,
        id,
      }))
  },

  /** The mean selling price of each category. */
  4: site =>
    sales(site)
      .groupBy(({ category }) => `${category}`)
      .window(hopping('10s', '5s', final))
      .aggregate(
        'mean',
        mean(({ price }) => price),
      )
      .toStream()
      .map((price, { key, end }) => [key, { category: Number(key), price, end }]),

  /** The auctions with the most bids. */
  5: site =>
    site
      .stream(bids)
      .map(({ auction }) => [`${auction}`, 1])
      .groupByKey()
      .window(hopping('10s', '5s', final))
      .count('counts')
      .toStream()
      .map((count, { key, end }) => [`${end}`, { auction: Number(key), count, end }])
      .withTimestamp(({ end }) => end - 1)
      .groupByKey()
      .window(tumbling('5s', final))
      .aggregate(
        'hottest',
        top(1, ({ count }) => count, { withTies }),
      )
      .toStream()
      .flatMap((hottest, { key }) => hottest.map(row => [key, row] as const)),

  /** The mean price of each seller's last ten sales. The result is a table. */
  6: site =>
    sales(site)
      .groupBy(({ seller }) => `${seller}`)
      .aggregate(
        'last-sales',
        top(10, ({ expires }) => expires),
      )
      .toStream()
      .mapValues((last, seller) => ({
        seller: Number(seller),
        price: last.reduce((total, { price }) => total + price, 0) / last.length,
      })),

  /** The highest bids of each period. Only the highest bids of each bidder are sent to a common task. */
  7: site => {
    const highest = (name: string, candidates: Stream<string, Bid>) =>
      candidates
        .groupByKey()
        .window(tumbling('10s', final))
        .aggregate(
          name,
          top(1, ({ price }) => price, { withTies }),
        )
        .toStream()
        .flatMap((found, { end }) => found.map(bid => [String(end), { ...bid, end }] as const))
    return highest('overall', highest('of-bidder', site.stream(bids).mapValues(briefBid)))
  },

  /** The persons who have opened an auction in the period in which they registered. */
  8: site => {
    const periodOf = ({ dateTime }: Person | Auction) => Math.floor(dateTime / 10_000)
    return site
      .stream(auctions)
      .keyBy(({ seller }) => `${seller}`)
      .join('new', site.stream(persons), within('10s', { grace }), (auction, person) => ({ auction, person }))
      .filter(({ auction, person }) => periodOf(auction) === periodOf(person))
      .mapValues(({ auction: { reserve }, person: { id, name } }) => ({ id, name, reserve }))
  },

  /** The number of bids in each session of a bidder. */
  11: site =>
    site
      .stream(bids)
      .groupByKey()
      .window(session('10s', final))
      .count('sessions')
      .toStream()
      .map((count, { key, start, end }) => [key, { bidder: Number(key), count, start, end }]),
} satisfies Record<number, (site: App) => Stream<string, object>>

export type Query = keyof typeof queries

/** The application of a query. It writes its results to the topic that has its id as the name. */
export function applicationOf(query: Query, id: string): App {
  const site = app(id)
  const results: Stream<string, object> = queries[query](site)
  results.to(topic(id, { value: json<object>() }))
  return site
}

/** Each auction with its highest valid bid, at the time when the auction expires. */
function sales(site: App) {
  const offers = site.stream(bids).keyBy(({ auction }) => `${auction}`)
  const longestAuction = within('10s', { before: 0, grace })
  return site
    .stream(auctions)
    .join('offers', offers, longestAuction, (auction, bid) => ({ auction, bid }))
    .filter(({ auction, bid }) => bid.dateTime < auction.expires && bid.price >= auction.reserve)
    .mapValues(({ auction: { id, seller, category, expires }, bid: { price } }) => ({
      id,
      seller,
      category,
      expires,
      price,
    }))
    .withTimestamp(({ expires }) => expires)
    .groupByKey()
    .window(tumbling('1s', final))
    .aggregate(
      'winners',
      top(1, ({ price }) => price),
    )
    .toStream()
    .mapValues(([sale]) => sale!)
}

function briefBid({ auction, bidder, price, dateTime }: Bid): Bid {
  return { auction, bidder, price, dateTime }
}
