# Add this job to the configuration of your Prometheus.
scrape_configs:
- job_name: drover-controller
  scrape_interval: 10s # as often as the controller reads the BIG-IPs' counters
  static_configs:
  # All masters: only the one that leads has the metrics of Services, and that can change.
  - targets: [kube-master-1:10271, kube-master-2:10271, kube-master-3:10271]
