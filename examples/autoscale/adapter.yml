# Add this rule to the configuration of your prometheus-adapter. It gives each Service the metrics
# bigip_requests_per_second and bigip_connections_per_second, summed over all BIG-IPs.
rules:
- seriesQuery: '{__name__=~"drover_bigip_service_(requests|connections)_total"}'
  resources:
    overrides:
      namespace: {resource: namespace}
      service: {resource: service}
  name:
    matches: ^drover_bigip_service_(.*)_total$
    as: bigip_${1}_per_second
  metricsQuery: sum by (<<.GroupBy>>) (rate(<<.Series>>{<<.LabelMatchers>>}[1m]))
