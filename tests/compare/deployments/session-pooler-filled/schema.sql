CREATE TABLE orders (id int);
CREATE TABLE payments (id int);
CREATE TABLE parcels (id int);
CREATE TABLE refunds (id int);
CREATE TABLE reviews (id int);
