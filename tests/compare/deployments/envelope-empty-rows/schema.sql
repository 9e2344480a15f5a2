CREATE TABLE parcels (shipment int, nr int, weight int, PRIMARY KEY (shipment, nr));
